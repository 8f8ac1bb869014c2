import { Batch } from './batch.ts';
import type { KeyValueStore } from './key-value.ts';

/** Maximum bytes of segments in one transaction. In larger transactions, the first write would wait for the last. */
const maxGroupBytes = 2 * 1024 * 1024;
/**
 * The most pending transactions: the next transaction is prepared while one is being flushed. With more transactions,
 * fewer writes would share a sync.
 */
const maxUnderWay = 2;

/**
 * Adds the changes of one write to the batch, which includes all earlier writes. Returns a callback to run once they
 * are flushed.
 */
export type Project = (batch: Batch) => () => void;

export interface WriteQueueHooks {
  /**
   * Called when a transaction is complete. After the flush, the returned function runs before the callbacks of the
   * writes.
   */
  projected(batch: Batch): () => void;
  /**
   * Resets all state in memory to the flushed data, because the pending transactions were lost. Throws if that is
   * impossible now; the next write then tries again.
   */
  startOver(): void;
}

/** One write in a transaction. */
interface Write {
  readonly bytes: number;
  readonly project: Project;
  readonly reject: (error: Error) => void;
}

interface Transaction {
  readonly batch: Batch;
  readonly writes: readonly Write[];
  readonly settles: readonly (() => void)[];
  readonly written: Promise<void>;
}

/**
 * Groups writes into transactions. Writes of the same turn of the event loop share a transaction, and so do writes that
 * arrive while the maximum number of transactions is pending. Each transaction builds on the pending transactions
 * before it, and is visible to reads once it is flushed. If a transaction fails, all transactions that build on it fail
 * too.
 */
export class WriteQueue {
  readonly #data: KeyValueStore;
  readonly #hooks: WriteQueueHooks;
  #waiting: Write[] = [];
  /** Pending transactions, oldest first. */
  readonly #underWay: Transaction[] = [];
  #isBeginning = false;
  /** The error of a failed transaction, until the queue has started over. */
  #failure: Error | undefined;
  #idle: (() => void)[] = [];

  constructor(data: KeyValueStore, hooks: WriteQueueHooks) {
    this.#data = data;
    this.#hooks = hooks;
  }

  /** Queues a write. `bytes` is its approximate size. Calls either the callback that `project` returns, or `reject`. */
  add(bytes: number, project: Project, reject: (error: Error) => void): void {
    this.#waiting.push({ bytes, project, reject });
    if (this.#isBeginning) return;
    this.#isBeginning = true;
    queueMicrotask(() => {
      this.#isBeginning = false;
      this.#begin();
    });
  }

  /** Resolves once no write is waiting or pending. */
  idle(): Promise<void> {
    if (this.#isIdle()) return Promise.resolve();
    return new Promise((resolve) => this.#idle.push(resolve));
  }

  #isIdle(): boolean {
    return this.#waiting.length === 0 && this.#underWay.length === 0;
  }

  #begin(): void {
    if (this.#failure !== undefined && this.#underWay.length === 0) this.#startOver();
    while (this.#waiting.length > 0 && this.#underWay.length < maxUnderWay && this.#failure === undefined) {
      this.#beginGroup(this.#nextGroup());
    }
    if (!this.#isIdle()) return;
    for (const resolve of this.#idle.splice(0)) resolve();
  }

  #nextGroup(): Write[] {
    let bytes = 0;
    const rest = this.#waiting.findIndex((write, i) => {
      bytes += write.bytes;
      return i > 0 && bytes > maxGroupBytes;
    });
    return this.#waiting.splice(0, rest === -1 ? this.#waiting.length : rest);
  }

  #beginGroup(writes: readonly Write[]): void {
    const before = this.#underWay.at(-1);
    const batch = new Batch(before?.batch ?? this.#data);
    let settles: (() => void)[];
    try {
      settles = writes.map((write) => write.project(batch));
    } catch (error) {
      this.#fail(writes, error);
      return;
    }
    // A write without changes still waits for the earlier writes.
    const written = batch.isEmpty ? (before?.written ?? Promise.resolve()) : this.#data.write(batch.changes());
    this.#underWay.push({ batch, writes, settles: [this.#hooks.projected(batch), ...settles], written });
    written.then(
      () => this.#flushed(),
      (error: unknown) => this.#fail(this.#underWay.shift()?.writes ?? [], error),
    );
  }

  /** The oldest transaction is flushed. */
  #flushed(): void {
    const { settles = [] } = this.#underWay.shift() ?? {};
    // The next transaction was based on this transaction, whose changes are in the store now.
    this.#underWay[0]?.batch.rebase(this.#data);
    for (const settle of settles) settle();
    this.#begin();
  }

  /** Rejects `writes`, which were not stored, and all waiting writes, which would build on them. */
  #fail(writes: readonly Write[], error: unknown): void {
    this.#failure ??= asError(error);
    const refused = [...writes, ...this.#waiting.splice(0)];
    for (const { reject } of refused) reject(this.#failure);
    this.#begin();
  }

  #startOver(): void {
    try {
      this.#hooks.startOver();
      this.#failure = undefined;
    } catch (error) {
      const reason = asError(error);
      for (const { reject } of this.#waiting.splice(0)) reject(reason);
    }
  }
}

export function asError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}
