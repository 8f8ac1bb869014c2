import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import { queuesTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Stoppable } from '@grapevine/shared/process/lifecycle.ts';
import type { Logger } from 'pino';
import { BackgroundTask } from '../../background-task.ts';
import { DueEntries } from '../../storage/retention/due-entries.ts';
import { Slice } from '../../storage/retention/slice.ts';
import type { DataDamage } from '../../storage/store/damage.ts';
import type { LogStore } from '../../storage/store/log-store.ts';
import { entryIn } from '../../storage/store/stored-log.ts';
import { type TopicPlace, walkForward } from '../../storage/views/postings.ts';
import { decodeRecord } from '../core/record-bytes.ts';
import type { PlacedRecord } from '../core/records.ts';

export interface RecordEraserParts {
  readonly store: Pick<LogStore, 'maintain'>;
  readonly hash: TreeHash;
  readonly isObsolete: (record: PlacedRecord) => boolean;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called for segments that could not be read. */
  readonly onDamage: (damage: DataDamage) => void;
}

/**
 * Records are kept at least this long, in milliseconds. By then, most of a segment's records are obsolete, so that it is rewritten once; and
 * a node that was away for less can fetch complete segments from any other, not only from their author.
 */
export const keepMs = 3_600_000;
/** Time between two searches, in milliseconds. Each reads all records that are left. */
const everyMs = 300_000;

/** Erases the records of work queues that checkpoints have replaced, so that the internal topic only grows with the work that is open. */
export class RecordEraser implements Stoppable {
  readonly name = 'eraser of queue records';
  /** Since the start. */
  erased = 0;
  readonly #parts: RecordEraserParts;
  readonly #task: BackgroundTask;

  constructor(parts: RecordEraserParts) {
    this.#parts = parts;
    this.#task = new BackgroundTask({
      name: this.name,
      everyMs,
      run: async () => {
        await this.run();
        return undefined;
      },
      activity: 'erasing obsolete records of the work queues',
      logger: parts.logger,
    });
  }

  start(): void {
    this.#task.start();
  }

  /** Waits for the transaction in progress. */
  stop(): Promise<void> {
    return this.#task.stop();
  }

  /** Erases everything that is obsolete. */
  async run(): Promise<void> {
    let next: TopicPlace | undefined;
    do next = await this.#slice(next);
    while (next !== undefined && !this.#task.stopSignal.aborted);
  }

  /** One transaction. Returns where to continue. */
  async #slice(after: TopicPlace | undefined): Promise<TopicPlace | undefined> {
    const { store, hash, isObsolete, clock, onDamage } = this.#parts;
    const beforeMs = clock.wallMs() - keepMs;
    const { slice, next } = await store.maintain((batch, indexes) => {
      const slice = new Slice(batch, indexes, hash);
      const due = new DueEntries(slice);
      let next: TopicPlace | undefined;
      for (const message of walkForward(batch, queuesTopic, after)) {
        if (hlcMs(message.hlc) >= beforeMs) break;
        const segment = due.segmentOf(message);
        const body = segment && entryIn(segment, message.seq)?.body;
        const record = body && decodeRecord(body);
        if (record !== undefined && isObsolete({ ...message, record })) due.add(message);
        if (!slice.isFull) continue;
        next = message;
        break;
      }
      due.erase();
      return { slice, next };
    });
    this.erased += slice.erased.length;
    for (const damage of slice.damage) onDamage(damage);
    return next;
  }
}
