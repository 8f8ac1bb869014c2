import type { Archive, Orphan, StoredObject } from './archive.ts';
import { archiveFailure } from './archive-failure.ts';

/** An archive in memory, for tests. */
export class MemoryArchive implements Archive {
  readonly objects = new Map<string, StoredObject>();
  /** While set, every call fails. */
  isDown = false;
  #version = 0;

  async check(): Promise<void> {}

  async put(name: string, bytes: Uint8Array, replaces: StoredObject | undefined): Promise<void> {
    this.#requireUp();
    if (this.objects.get(name)?.version !== replaces?.version) throw archiveFailure(`${name} has changed`);
    this.objects.set(name, { bytes: bytes.slice(), version: `${++this.#version}` });
  }

  async get(name: string): Promise<StoredObject | undefined> {
    this.#requireUp();
    return this.objects.get(name);
  }

  async delete(name: string, read: StoredObject): Promise<void> {
    this.#requireUp();
    if (this.objects.get(name)?.version !== read.version) throw archiveFailure(`${name} has changed`);
    this.objects.delete(name);
  }

  async purge(): Promise<void> {
    this.#requireUp();
  }

  /** Its writes are atomic, so it has none. */
  async *orphans(): AsyncGenerator<Orphan> {}

  async close(): Promise<void> {}

  #requireUp(): void {
    if (this.isDown) throw archiveFailure('a test has stopped it');
  }
}
