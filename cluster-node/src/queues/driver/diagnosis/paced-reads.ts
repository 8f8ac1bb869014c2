import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { LocalEntry } from '../../../log/archived-record.ts';
import { unlessCorrupted } from '../../../store/corruption.ts';
import type { KeyValueReader } from '../../../store/key-value.ts';
import { entryReader } from '../../../store/stored-log.ts';
import type { PostedMessage } from '../../../views/postings.ts';

/** Milliseconds of reading after which other work of the node continues. */
const sliceMs = 10;
/** Milliseconds after which a request responds with what it has found. BFFs wait for 10 s. */
const requestMs = 5_000;

/** Resolves when the last waiting slice begins. All requests queue here, so a turn of the event loop runs one slice. */
let lastSlice: Promise<void> = Promise.resolve();

/** Reads many entries of any size for one request, without holding up the node. */
export class PacedReads {
  readonly #store: KeyValueReader;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #endMs: number;
  #sliceEndMs = Number.NEGATIVE_INFINITY;
  #read: ReturnType<typeof entryReader>;

  constructor(store: KeyValueReader, clock: Pick<Clock, 'monotonicMs'>) {
    this.#store = store;
    this.#read = entryReader(store);
    this.#clock = clock;
    this.#endMs = clock.monotonicMs() + requestMs;
  }

  /** Whether the request has used up its time. */
  get isLate(): boolean {
    return this.#clock.monotonicMs() >= this.#endMs;
  }

  /** Returns undefined for an entry that is erased or corrupted. Use its body before the next `await`. */
  async read(message: PostedMessage): Promise<LocalEntry | undefined> {
    if (this.#clock.monotonicMs() >= this.#sliceEndMs) {
      this.#read = entryReader(this.#store);
      lastSlice = lastSlice.then(() => nextTurn());
      await lastSlice;
      this.#sliceEndMs = this.#clock.monotonicMs() + sliceMs;
    }
    return unlessCorrupted(() => this.#read(message));
  }
}
