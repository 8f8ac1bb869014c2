import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Archive, OnProgress, Orphan, StoredObject } from './archive.ts';
import { archiveFailure } from './archive-failure.ts';
import { confirmRead } from './confirm-read.ts';
import { defaultS3Times, noBytes, S3Bucket, type S3Options, type Write } from './s3-bucket.ts';
import { checkBucket } from './s3-check.ts';

/** How long S3 accepts a signed request, in milliseconds. */
const signatureMs = 15 * 60_000;
/** The most names in `#renewed`: some megabytes. Additional objects are merely purged more often than necessary. */
const maxRenewed = 16_384;

/** An archive in a bucket of S3. It writes only after the bucket has passed its check. */
export class S3Archive implements Archive {
  readonly #bucket: S3Bucket;
  readonly #client: string;
  readonly #clock: Clock;
  #checked: Promise<void> | undefined;
  /**
   * Objects with a write that may still arrive. They are few, because a node repeats the same writes until they
   * succeed.
   */
  readonly #unconfirmed = new Set<string>();
  /** Until this time, writes that this node sent before its start may arrive, for any object. */
  readonly #earlierWritesEndMs: number;
  /** Objects that writes from before the start can no longer change, because they have got a new version since. */
  readonly #renewed = new Set<string>();

  /** `client` tells the checks of different processes apart. */
  constructor(options: S3Options, client: string, clock: Clock, times = defaultS3Times) {
    this.#bucket = new S3Bucket(options, times);
    this.#client = client;
    this.#clock = clock;
    this.#earlierWritesEndMs = clock.monotonicMs() + signatureMs;
  }

  /** Waits only as long as one request may take. With a slow server, the check continues in the background. */
  async check(): Promise<void> {
    const checked = this.#checkOnce();
    await this.#bucket.call(() => checked.catch(() => undefined));
    await checked;
  }

  async put(name: string, bytes: Uint8Array, replaces: StoredObject | undefined): Promise<void> {
    if (await this.#write(name, { bytes, replaces: replaces?.version })) return;
    // To the caller, a tombstone looks like a missing object, so the write is repeated with the tombstone's version.
    const found = replaces === undefined ? await this.#bucket.read(name) : undefined;
    const empty = found?.bytes.length === 0 ? await this.#confirm(name, found) : undefined;
    if (empty?.bytes.length === 0 && (await this.#write(name, { bytes, replaces: empty.version }))) return;
    throw archiveFailure(`${name} was changed by another node`);
  }

  async get(name: string, onProgress?: OnProgress): Promise<StoredObject | undefined> {
    const found = await this.#bucket.read(name, onProgress);
    return found?.bytes.length === 0 ? undefined : found;
  }

  names(): Promise<string[]> {
    return this.#bucket.names();
  }

  delete(name: string, read: StoredObject): Promise<void> {
    return this.put(name, noBytes, read);
  }

  /** Gives the object a new version, so that S3 refuses writes that are still on their way. */
  async purge(name: string): Promise<void> {
    if (!this.#unconfirmed.has(name) && !this.#mayGetEarlierWrite(name)) return;
    const first = await this.#bucket.read(name);
    const found = first && (await this.#confirm(name, first));
    // If S3 refuses this write, another write has changed the version, which is just as good.
    await this.#write(name, { bytes: found?.bytes ?? noBytes, replaces: found?.version });
    this.#noteNewVersion(name);
  }

  /** Writes to S3 are atomic, so there are no orphans. */
  async *orphans(): AsyncGenerator<Orphan> {}

  async close(): Promise<void> {
    this.#bucket.close();
  }

  #checkOnce(): Promise<void> {
    this.#checked ??= checkBucket(this.#bucket, this.#client).catch((error: unknown) => {
      this.#checked = undefined;
      throw error;
    });
    return this.#checked;
  }

  /** Reads again to verify a read. The ETag cannot do that: with KMS encryption, for example, it is no content hash. */
  #confirm(name: string, found: StoredObject): Promise<StoredObject | undefined> {
    return confirmRead(name, found, () => this.#bucket.read(name));
  }

  /** Returns false if the object has another version. */
  async #write(name: string, write: Write): Promise<boolean> {
    await this.#checkOnce();
    const wasUnconfirmed = this.#unconfirmed.has(name);
    this.#unconfirmed.add(name);
    const written = await this.#bucket.write(name, write);
    if (written === undefined) {
      // S3 has refused the write because the object has another version. Versions never repeat, so a delayed attempt of
      // this write cannot succeed either, and the write no longer counts as unconfirmed.
      if (!wasUnconfirmed) this.#unconfirmed.delete(name);
      return false;
    }
    this.#noteNewVersion(name);
    const keepsVersions = written.isVersioned && !this.#bucket.habits.namesVersionsAnyway;
    // Versioning was turned on after the check, so the next write checks the bucket again.
    if (keepsVersions && !this.#bucket.options.allowVersioning) this.#checked = undefined;
    return true;
  }

  #noteNewVersion(name: string): void {
    this.#unconfirmed.delete(name);
    if (this.#mayGetEarlierWrite(name) && this.#renewed.size < maxRenewed) this.#renewed.add(name);
  }

  #mayGetEarlierWrite(name: string): boolean {
    if (this.#clock.monotonicMs() < this.#earlierWritesEndMs) return !this.#renewed.has(name);
    this.#renewed.clear();
    return false;
  }
}
