import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Stoppable } from '@grapevine/shared/process/lifecycle.ts';
import type { Logger } from 'pino';
import { BackgroundTask } from '../../background-task.ts';
import type { LocalEntry } from '../../replication/wire/archived-record.ts';
import type { DataDamage } from '../store/damage.ts';
import type { LogStore } from '../store/log-store.ts';
import { entryIn } from '../store/stored-log.ts';
import { type TopicPlace, walkForward } from '../views/postings.ts';
import { DueEntries } from './due-entries.ts';
import { Slice } from './slice.ts';

/** Records of the nodes that lose their meaning. */
export interface ExpiringRecords {
  /** For the log. */
  readonly name: string;
  readonly topic: string;
  readonly isObsolete: (entry: LocalEntry, nowMs: number) => boolean;
  /** Time between two searches, in milliseconds. Each reads all records that are left. */
  readonly everyMs: number;
}

export interface RecordEraserParts {
  readonly records: ExpiringRecords;
  readonly store: Pick<LogStore, 'maintain'>;
  readonly hash: TreeHash;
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

/** Erases the obsolete records of an internal topic, because every start reads all that are left. */
export class RecordEraser implements Stoppable {
  readonly name: string;
  /** Since the start. */
  erased = 0;
  readonly #parts: RecordEraserParts;
  readonly #task: BackgroundTask;

  constructor(parts: RecordEraserParts) {
    const { name, everyMs } = parts.records;
    this.name = `eraser of ${name}`;
    this.#parts = parts;
    this.#task = new BackgroundTask({
      name: this.name,
      everyMs,
      run: async () => {
        await this.run();
        return undefined;
      },
      activity: `erasing obsolete ${name}`,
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
    const { store, hash, records, clock, onDamage } = this.#parts;
    const nowMs = clock.wallMs();
    const { slice, next } = await store.maintain((batch, indexes) => {
      const slice = new Slice(batch, indexes, hash);
      const due = new DueEntries(slice);
      let next: TopicPlace | undefined;
      for (const message of walkForward(batch, records.topic, after)) {
        if (hlcMs(message.hlc) >= nowMs - keepMs) break;
        const segment = due.segmentOf(message);
        const entry = segment && slice.unlessDamaged(() => entryIn(segment, message.seq));
        if (entry !== undefined && records.isObsolete(entry, nowMs)) due.add(message);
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
