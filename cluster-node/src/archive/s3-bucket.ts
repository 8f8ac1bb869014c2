/**
 * The layout of a bucket in S3. Each object starts with 16 random bytes, because its ETag, which is its version,
 * depends only on its content. A deleted object is a *tombstone* with nothing after these bytes. So a key never returns
 * to an earlier state, in which a delayed write could succeed.
 */
import { hash, randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import {
  GetObjectCommand,
  HeadObjectCommand,
  ListObjectsV2Command,
  NoSuchKey,
  NotFound,
  PutObjectCommand,
  type PutObjectOutput,
  S3Client,
  S3ServiceException,
} from '@aws-sdk/client-s3';
import type { ArchiveConfig } from '@grapevine/shared/config/schema.ts';
import { callMs, maxObjectBytes, type OnProgress, type StoredObject } from './archive.ts';
import { callArchive } from './call-archive.ts';

export type S3Options = NonNullable<ArchiveConfig['s3']>;

export interface Write {
  /** Empty for a tombstone. */
  readonly bytes: Uint8Array;
  /** The version that the key must have; undefined if it must not exist. */
  readonly replaces: string | undefined;
  /** A text that is stored beside the object until the next write. */
  readonly label?: string;
}

export interface Written {
  readonly version: string;
  /** Whether the response names a version, as the responses of a bucket with versioning do. */
  readonly isVersioned: boolean;
}

/** How a server differs from Amazon's. `checkBucket` finds that out. */
export interface Habits {
  /** Whether the server refuses an ETag in quotes in `If-Match`, as Ceph does. */
  wantsBareTags: boolean;
  /** Whether the server names a version in responses to writes although it keeps none, as Cloudflare R2 does. */
  namesVersionsAnyway: boolean;
}

export const noBytes = new Uint8Array(0);
const nonceBytes = 16;
const labelKey = 'grapevine-label';
/** A longer body is sent in slices of this many bytes, to see its progress. */
const sliceBytes = 64 * 1024;

/** The time limits for requests to S3, in milliseconds. */
export interface S3Times {
  /** How long one read or write, with its retries, may take without progress. */
  readonly callMs: number;
  /** Time after which a silent connection is given up. It leaves a call enough time for another attempt. */
  readonly silenceMs: number;
}
export const defaultS3Times: S3Times = { callMs, silenceMs: 3_000 };

/**
 * Requests to one bucket. The library retries each request up to twice. Each request has its own time limit, so that a
 * slow server can complete a task that needs several requests. A failure is `ARCHIVE_UNAVAILABLE`, caused by the
 * library's error.
 */
export class S3Bucket {
  readonly options: S3Options;
  readonly habits: Habits = { wantsBareTags: false, namesVersionsAnyway: false };
  readonly #client: S3Client;
  /**
   * The client for long bodies. It does not give up a silent connection before the call's time limit, because a
   * connection also seems silent while a slow network drains the system's buffers.
   */
  readonly #uploads: S3Client;
  readonly #callMs: number;
  readonly #closed = new AbortController();

  constructor(options: S3Options, times = defaultS3Times) {
    this.options = options;
    this.#callMs = times.callMs;
    this.#client = openClient(options, times.silenceMs, times.silenceMs);
    this.#uploads = openClient(options, times.silenceMs, 0);
  }

  /** Waits for `run` until the time limit, or until the bucket is closed. */
  call<Result>(
    run: (signal: AbortSignal, onProgress: OnProgress) => Promise<Result>,
    listener?: OnProgress,
  ): Promise<Result> {
    return callArchive(this.#closed.signal, run, this.#callMs, listener);
  }

  /** Returns an object or a tombstone; undefined if the key does not exist. */
  async read(name: string, onProgress?: OnProgress): Promise<StoredObject | undefined> {
    const found = await this.call((signal, extend) => this.#get(name, signal, extend), onProgress);
    return found && { bytes: new Uint8Array(found.body.subarray(nonceBytes)), version: found.version };
  }

  /** Like `read`, but returns the label instead of the content. */
  describe(name: string): Promise<{ readonly version: string; readonly label: string | undefined } | undefined> {
    return this.call(async (abortSignal) => {
      const found = await this.#client
        .send(new HeadObjectCommand(this.#locationOf(name)), { abortSignal })
        .catch((error) => {
          if (!(error instanceof NotFound)) throw error;
        });
      return found === undefined ? undefined : { version: writtenOf(found).version, label: found.Metadata?.[labelKey] };
    });
  }

  /** Returns the names of all objects and tombstones. */
  async names(): Promise<string[]> {
    const { bucket, prefix } = this.options;
    const names: string[] = [];
    let next: string | undefined;
    do {
      const command: ListObjectsV2Command = new ListObjectsV2Command({
        Bucket: bucket,
        Prefix: prefix,
        ...(next === undefined ? {} : { ContinuationToken: next }),
      });
      const page = await this.call((abortSignal) => this.#client.send(command, { abortSignal }));
      for (const { Key = '' } of page.Contents ?? []) names.push(Key.slice(prefix.length));
      next = page.NextContinuationToken;
    } while (next);
    return names;
  }

  /** Whether a read of the key names a version. */
  async isVersioned(name: string): Promise<boolean> {
    return (await this.call((signal, onProgress) => this.#get(name, signal, onProgress)))?.isVersioned === true;
  }

  /** Returns undefined if the key has another version. */
  write(name: string, write: Write): Promise<Written | undefined> {
    return this.call((signal, onProgress) => this.#put(name, write, signal, onProgress));
  }

  close(): void {
    this.#closed.abort();
    this.#client.destroy();
    this.#uploads.destroy();
  }

  async #put(
    name: string,
    { bytes, replaces, label }: Write,
    abortSignal: AbortSignal,
    onProgress: OnProgress,
  ): Promise<Written | undefined> {
    const body = Buffer.concat([randomBytes(nonceBytes), bytes]);
    const command = new PutObjectCommand({
      ...this.#locationOf(name),
      ...(replaces === undefined
        ? { IfNoneMatch: '*' }
        : { IfMatch: this.habits.wantsBareTags ? replaces.replaceAll('"', '') : replaces }),
      ...(label === undefined ? {} : { Metadata: { [labelKey]: label } }),
      Body: body,
      // A bucket with Object Lock refuses writes without a checksum. Every server accepts this checksum.
      ContentMD5: hash('md5', body, 'base64'),
    });
    const isLong = body.length > sliceBytes;
    if (isLong) sendInSlices(command, body, onProgress);
    try {
      return writtenOf(await (isLong ? this.#uploads : this.#client).send(command, { abortSignal }));
    } catch (error) {
      if (!(error instanceof S3ServiceException) || error.$metadata.httpStatusCode !== 412) throw error;
      // An earlier attempt may have succeeded without a confirmation.
      const found = error.$metadata.attempts === 1 ? undefined : await this.#get(name, abortSignal, onProgress);
      return found?.body.equals(body) === true ? found : undefined;
    }
  }

  async #get(
    name: string,
    abortSignal: AbortSignal,
    onProgress: OnProgress,
  ): Promise<(Written & { readonly body: Buffer }) | undefined> {
    const found = await this.#client
      .send(new GetObjectCommand(this.#locationOf(name)), { abortSignal })
      .catch((error) => {
        if (!(error instanceof NoSuchKey)) throw error;
      });
    if (found === undefined) return undefined;
    const chunks: Uint8Array[] = [];
    let length = 0;
    for await (const chunk of found.Body as AsyncIterable<Uint8Array>) {
      length += chunk.length;
      if (length > nonceBytes + maxObjectBytes) throw new Error(`${name} has more than ${maxObjectBytes} bytes`);
      chunks.push(chunk);
      onProgress(chunk.length);
    }
    return { body: Buffer.concat(chunks), ...writtenOf(found) };
  }

  #locationOf(name: string): { readonly Bucket: string; readonly Key: string } {
    return { Bucket: this.options.bucket, Key: `${this.options.prefix}${name}` };
  }
}

/** `socketTimeout` is in milliseconds; 0 for none. */
function openClient({ endpoint, region }: S3Options, connectionTimeout: number, socketTimeout: number): S3Client {
  return new S3Client({
    ...(endpoint === undefined ? {} : { endpoint, forcePathStyle: true, region: 'us-east-1' }),
    ...(region === undefined ? {} : { region }),
    requestHandler: { connectionTimeout, socketTimeout },
    // Writes have `Content-MD5`, and nodes verify what they read. Not all servers accept additional checksums.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    // With this header, the library would open a new connection for each large object.
    expectContinueHeader: false,
  });
}

/**
 * Gives each attempt its body as a stream. That happens in the last step, because the library neither signs nor repeats
 * a body that is a stream from the start.
 */
function sendInSlices(command: PutObjectCommand, body: Buffer, onProgress: OnProgress): void {
  function* slices(): Generator<Buffer> {
    for (let at = 0; at < body.length; at += sliceBytes) {
      yield body.subarray(at, at + sliceBytes);
      onProgress(sliceBytes);
    }
  }
  command.middlewareStack.add(
    (next) => (args) => {
      const stream = Readable.from(slices(), { objectMode: false });
      return next({ ...args, request: Object.assign({}, args.request, { body: stream }) });
    },
    { step: 'deserialize', priority: 'low' },
  );
}

function writtenOf({ ETag, VersionId = 'null' }: Pick<PutObjectOutput, 'ETag' | 'VersionId'>): Written {
  if (ETag === undefined) throw new Error('its response has no ETag');
  return { version: ETag, isVersioned: VersionId !== 'null' };
}
