import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { buildMissingStates } from '../migrations/build-states.ts';
import { MemoryKeyValue } from '../store/memory-key-value.fixture.ts';
import { IndexedLogStore } from './indexed-log-store.ts';

/** A node's store in memory. Use `disk` to hold, fail or lose its writes. */
export class MemoryLogStore {
  readonly disk: MemoryKeyValue;
  readonly log: IndexedLogStore;
  readonly #hash: TreeHash;

  private constructor(disk: MemoryKeyValue, log: IndexedLogStore, hash: TreeHash) {
    this.disk = disk;
    this.log = log;
    this.#hash = hash;
  }

  static async open(hash: TreeHash, disk = new MemoryKeyValue()): Promise<MemoryLogStore> {
    await buildMissingStates(disk);
    return new MemoryLogStore(disk, await IndexedLogStore.open(disk, hash, systemClock), hash);
  }

  /** The store as a restarted process finds it, without unflushed data. Do not use the old store afterwards. */
  crash(): Promise<MemoryLogStore> {
    return MemoryLogStore.open(this.#hash, this.disk.crash());
  }
}
