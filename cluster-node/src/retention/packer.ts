import type { Pause, Task } from '../background/scheduler.ts';
import { forgetBlock, type LooseBlock, nextDueBlock, segmentsOf } from '../store/erasure-notes/loose-blocks.ts';
import type { KeyRange, Table } from '../store/key-value.ts';
import type { LogStore } from '../store/log-store.ts';

/**
 * Time between two passes, in milliseconds. It is longer than the time between passes of retention, so a block whose
 * messages are still expiring loses more bytes between two passes, and is not packed yet.
 */
const passEveryMs = 2_000;

export interface PackerParts {
  readonly store: Pick<LogStore, 'flushed' | 'maintain'>;
  readonly pack: (table: Table, range: KeyRange) => Promise<void>;
}

/**
 * Makes the space of erased and archived bodies available for new messages, in the background. It packs one block in
 * each transaction, and then pauses for as long as that took.
 */
export class Packer implements Task {
  readonly name = 'packing the database';
  readonly everyMs = passEveryMs;
  readonly #parts: PackerParts;
  /** The block of this pass that was tried last. A block that fails does not hold up those after it. */
  #last: LooseBlock | undefined;
  /**
   * The bytes that each block had lost at the previous pass, by origin and position. Packing a block removes its entry.
   */
  readonly #seen = new Map<string, number>();

  constructor(parts: PackerParts) {
    this.#parts = parts;
  }

  async step(): Promise<Pause> {
    return (await this.packNext()) ? 'more' : undefined;
  }

  /** Goes to the next block, and packs it unless it is still losing bytes. Returns false at the end of a pass. */
  async packNext(): Promise<boolean> {
    const { store, pack } = this.#parts;
    const block = nextDueBlock(store.flushed, this.#last);
    this.#last = block;
    if (block === undefined) return false;
    const name = `${block.origin}/${block.firstSeq}`;
    const isQuiet = this.#seen.get(name) === block.bytes;
    this.#seen.set(name, block.bytes);
    if (!isQuiet) return true;
    await pack('segments', segmentsOf(block));
    this.#seen.delete(name);
    await store.maintain((batch) => forgetBlock(batch, block));
    return true;
  }
}
