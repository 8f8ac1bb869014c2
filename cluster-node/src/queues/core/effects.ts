import type { EntryDraft } from '../../log/entry-draft.ts';
import type { ClockWindow } from '../../replication/core/commits/clock-window.ts';
import type { WriteKind } from '../../store/disk/reserve-shares.ts';
import type { DeadLetter, QueueEffect, Refusal } from './events.ts';
import type { JobResult } from './jobs/job-result.ts';
import type { QueueRecord } from './records/records.ts';

/** Collects the effects of one step of the queues, in order. */
export class Effects {
  #effects: QueueEffect[] = [];
  #writeId = 0;

  emit(effect: QueueEffect): void {
    this.#effects.push(effect);
  }

  refuse(ticket: number, why: Refusal, owner?: string): void {
    this.emit({ type: 'refused', ticket, why, owner });
  }

  /** Returns the id by which later events refer to the write. A write for a request has to name its `kind`. */
  write(
    records: readonly (QueueRecord | JobResult)[],
    deadLetters: readonly DeadLetter[] = [],
    kind: WriteKind = 'upkeep',
  ): number {
    const writeId = ++this.#writeId;
    this.emit({ type: 'write', writeId, records, deadLetters, kind });
    return writeId;
  }

  /** Like `write`, for a plan or its messages. */
  append(drafts: readonly EntryDraft[], kind: WriteKind, window: ClockWindow): number {
    const writeId = ++this.#writeId;
    this.emit({ type: 'append', writeId, drafts, kind, window });
    return writeId;
  }

  take(): QueueEffect[] {
    const effects = this.#effects;
    this.#effects = [];
    return effects;
  }
}
