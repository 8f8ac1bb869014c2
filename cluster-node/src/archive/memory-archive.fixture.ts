import type { Archive, Orphan, StoredObject } from './archive.ts';
import { archiveFailure } from './archive-failure.ts';

/** An archive in memory, for tests. */
export class MemoryArchive implements Archive {
  readonly objects = new Map<string, StoredObject>();
  /** While set, every call fails. */
  isDown = false;
  /** Objects whose reads fail. */
  readonly unreadable = new Set<string>();
  /** Reads and writes so far. */
  requests = 0;
  #version = 0;

  /** Whether any object contains `text`. */
  has(text: string): boolean {
    return this.objects.values().some(({ bytes }) => Buffer.from(bytes).includes(text));
  }

  async check(): Promise<void> {}

  async put(name: string, bytes: Uint8Array, replaces: StoredObject | undefined): Promise<void> {
    this.#requireUp();
    this.requests += 1;
    if (this.objects.get(name)?.version !== replaces?.version) throw archiveFailure(`${name} has changed`);
    this.objects.set(name, { bytes: bytes.slice(), version: `${++this.#version}` });
  }

  async get(name: string): Promise<StoredObject | undefined> {
    this.#requireUp();
    this.requests += 1;
    if (this.unreadable.has(name)) throw archiveFailure(`${name} is in cold storage`);
    return this.objects.get(name);
  }

  async names(): Promise<string[]> {
    this.#requireUp();
    return [...this.objects.keys()];
  }

  async delete(name: string, read: StoredObject): Promise<void> {
    this.#requireUp();
    this.requests += 1;
    if (this.objects.get(name)?.version !== read.version) throw archiveFailure(`${name} has changed`);
    this.objects.delete(name);
  }

  async purge(): Promise<void> {
    this.#requireUp();
  }

  /** Its writes are atomic, so it has no orphans. */
  async *orphans(): AsyncGenerator<Orphan> {}

  async close(): Promise<void> {}

  #requireUp(): void {
    if (this.isDown) throw archiveFailure('a test has stopped it');
  }
}
