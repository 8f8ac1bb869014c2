import { setTimeout as pause } from 'node:timers/promises';
import type { ArchiveConfig } from '@grapevine/shared/config/schema.ts';
import { definedOnly } from '@grapevine/shared/contracts/input/defined-only.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { JetStreamApiCodes, JetStreamApiError, jetstream, jetstreamManager } from '@nats-io/jetstream';
import { Objm, StorageType } from '@nats-io/obj';
import {
  type Authenticator,
  connect,
  credsAuthenticator,
  type NatsConnection,
  usernamePasswordAuthenticator,
} from '@nats-io/transport-node';
import { type Archive, callMs, type OnProgress, type Orphan, type StoredObject } from './archive.ts';
import { callArchive } from './call-archive.ts';
import { type ChunkCall, ChunkWindow } from './chunk-window.ts';
import type { NatsBucket } from './nats-bucket.ts';
import {
  deleteNatsObject,
  type NatsObject,
  natsObjectNames,
  natsObjectVersion,
  readNatsObject,
  writeNatsObject,
} from './nats-object.ts';
import { findOrphans, purgeOrphansOf } from './nats-orphans.ts';

export interface NatsOptions {
  /** Addresses of some servers of one NATS cluster, as `host:port`. */
  readonly servers: readonly string[];
  /** Returns the content of a credentials file of NATS, or `user:password`. Called for each connection. */
  readonly credentials?: (() => string) | undefined;
  /** Paths of certificates. */
  readonly tls?: ArchiveConfig['tls'];
  /** Name of the bucket. It is created if it does not exist. */
  readonly bucket: string;
  /** Number of servers that store each object. */
  readonly replicas: number;
  /** The name that NATS shows for this connection. */
  readonly client: string;
}

/** Time limit of one request to the servers, in milliseconds. A read that exceeds this limit is retried. */
const requestMs = 2_000;
const retryMs = 250;
/** Interval of pings, in milliseconds. After two without a response, the node connects to another server. */
const pingMs = 2_500;

interface Opened {
  readonly connection: NatsConnection;
  readonly bucket: Omit<NatsBucket, 'call'>;
}

type Call<Result> = (opened: Opened & { readonly bucket: NatsBucket }) => Promise<Result>;

/** An archive in the object store of NATS JetStream. Connects with the first call, and again after a failure. */
export class NatsArchive implements Archive {
  readonly #options: NatsOptions;
  #opened: Promise<Opened> | undefined;
  readonly #closed = new AbortController();

  constructor(options: NatsOptions) {
    this.#options = options;
  }

  /** There is nothing to check: every server with JetStream has what the archive needs. */
  async check(): Promise<void> {}

  async put(name: string, bytes: Uint8Array, replaces: StoredObject | undefined): Promise<void> {
    await this.#call(({ bucket }) => writeNatsObject(bucket, name, bytes, replaces?.version, callMs));
  }

  get(name: string, onProgress?: OnProgress): Promise<NatsObject | undefined> {
    return this.#callRepeatedly(({ bucket }) => readNatsObject(bucket, name), onProgress);
  }

  delete(name: string, read: StoredObject): Promise<void> {
    return this.#call(({ bucket }) => deleteNatsObject(bucket, name, read.version));
  }

  purge(name: string): Promise<void> {
    return this.#callRepeatedly(({ bucket }) => purgeOrphansOf(bucket, name));
  }

  orphans(stop: AbortSignal): AsyncIterable<Orphan> {
    return findOrphans((run) => {
      stop.throwIfAborted();
      return this.#callRepeatedly(({ bucket }) => run(bucket));
    });
  }

  /** Returns the names of all objects, including deleted objects. */
  names(): Promise<string[]> {
    return this.#callRepeatedly(({ bucket }) => natsObjectNames(bucket));
  }

  /** Returns the newest version of an object, which `get` may not return yet; undefined if there is no object. */
  versionOf(name: string): Promise<string | undefined> {
    return this.#callRepeatedly(({ bucket }) => natsObjectVersion(bucket, name));
  }

  async close(): Promise<void> {
    this.#closed.abort();
    const closed = this.#opened?.then(({ connection }) => connection.close()).catch(() => undefined);
    // A connection that is still being opened closes later.
    await Promise.race([closed, pause(requestMs, undefined, { ref: false })]);
  }

  /** Like `#call`, but retries until the time limit, because another server takes over from one that has failed. */
  #callRepeatedly<Result>(run: Call<Result>, onProgress?: OnProgress): Promise<Result> {
    return this.#call(async (opened) => {
      for (;;) {
        try {
          return await run(opened);
        } catch (error) {
          if (opened.bucket.call.signal.aborted || isUnusable(opened, error)) throw error;
          await pause(retryMs);
        }
      }
    }, onProgress);
  }

  #call<Result>(run: Call<Result>, listener?: OnProgress): Promise<Result> {
    return callArchive(
      this.#closed.signal,
      (signal, onProgress) => this.#run(run, { signal, onProgress }),
      callMs,
      listener,
    );
  }

  /**
   * Calls `run` with the connection. If an error shows that the connection is unusable, the next call connects again.
   */
  async #run<Result>(run: Call<Result>, call: ChunkCall): Promise<Result> {
    call.signal.throwIfAborted();
    const opening = this.#open();
    const opened = await opening;
    try {
      return await run({ ...opened, bucket: { ...opened.bucket, call } });
    } catch (error) {
      if (this.#opened === opening && isUnusable(opened, error)) {
        this.#opened = undefined;
        await opened.connection.close();
      }
      throw error;
    }
  }

  #open(): Promise<Opened> {
    this.#opened ??= this.#connect().catch((error: unknown) => {
      this.#opened = undefined;
      throw error;
    });
    return this.#opened;
  }

  async #connect(): Promise<Opened> {
    const { servers, credentials, tls, bucket, replicas, client } = this.#options;
    const connection = await connect({
      servers: [...servers],
      name: client,
      maxReconnectAttempts: -1,
      reconnectTimeWait: retryMs,
      // Keep reconnecting after a refusal, because the credentials may be corrected later.
      ignoreAuthErrorAbort: true,
      pingInterval: pingMs,
      timeout: requestMs,
      // Capturing a stack trace for each request would take longer than a small request itself.
      noAsyncTraces: true,
      ...(tls === undefined ? {} : { tls: definedOnly(tls) }),
      ...(credentials === undefined ? {} : { authenticator: (nonce) => authenticatorOf(credentials())(nonce) }),
    });
    try {
      // The library's check of the API is off, because it fails while the servers elect a leader.
      const manager = await jetstreamManager(connection, { timeout: requestMs, checkAPI: false });
      const client = jetstream(connection, { timeout: requestMs });
      await new Objm(client).create(bucket, { replicas, storage: StorageType.File });
      const maxMessageBytes = connection.info?.max_payload ?? Number.POSITIVE_INFINITY;
      const windows = { downloads: new ChunkWindow(systemClock), uploads: new ChunkWindow(systemClock) };
      return { connection, bucket: { name: bucket, client, manager, maxMessageBytes, ...windows } };
    } catch (error) {
      await connection.close();
      throw error;
    }
  }
}

/** Whether the library has given up, or the bucket has to be created again. */
function isUnusable({ connection }: Opened, error: unknown): boolean {
  return (
    connection.isClosed() || (error instanceof JetStreamApiError && error.code === JetStreamApiCodes.StreamNotFound)
  );
}

function authenticatorOf(credentials: string): Authenticator {
  if (credentials.includes('-----BEGIN')) return credsAuthenticator(new TextEncoder().encode(credentials));
  const [user = '', ...password] = credentials.trim().split(':');
  return usernamePasswordAuthenticator(user, password.join(':'));
}
