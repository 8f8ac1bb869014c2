import type { Now } from '../../../replication/core/ports.ts';
import type { WriteKind } from '../../../store/disk/reserve-shares.ts';
import type { Effects } from '../effects.ts';
import type { Refusal } from '../events.ts';
import type { Confirmation, Confirmed } from '../ownership/confirmations.ts';
import type { ChangeMark, GroupRecord, Token } from '../records/records.ts';
import { type Change, type ChangePlan, responseTo } from './group-changes.ts';
import type { PendingChanges } from './pending-changes.ts';

export interface ChangeWriterPorts {
  readonly pending: PendingChanges;
  readonly plan: (change: Change, now: Now) => ChangePlan | Refusal;
  readonly planRestatement: (group: string) => ChangePlan;
  readonly nextToken: () => Token;
  readonly writeMark: (mark: ChangeMark, kind: WriteKind, confirmed: Confirmed) => void;
  readonly write: (group: string, records: readonly GroupRecord[], kind: WriteKind, confirmed: Confirmed) => void;
  /** Brings what the owner has in memory up to date. */
  readonly ended: (group: string, changes: ChangePlan['changes'], confirmation: Confirmation, now: Now) => void;
  readonly effects: Effects;
}

/** Time after which a restatement is tried again if the disk has refused it, in milliseconds. */
const retryMs = 1_000;

/** Called when a change has ended: with `held` if the change has happened, and otherwise with the refusal. */
type Ended = (result: 'held' | Refusal) => void;

/**
 * Writes the changes of groups for the owner of a slot, so that no change takes effect after the next owner has started
 * without it:
 *
 * 1. A first mark announces the change. Once a majority of the voters has that mark, the records of the change are
 *    written. Once a majority has the records, a second mark ends the change.
 * 2. A new owner that does not find the first mark therefore knows that no records were written.
 * 3. A new owner that finds only the first mark restates the group: it writes down the state that it knows, which
 *    overrides records that arrive later. A restatement is itself a change, with both marks.
 */
export class ChangeWriter {
  readonly #ports: ChangeWriterPorts;
  /** Groups that have to be restated before they are used. */
  readonly #inDoubt: Set<string>;
  #restateAtMs = 0;

  /** `unfinished`: the groups of which an earlier owner has announced a change, but not its end. */
  constructor(ports: ChangeWriterPorts, unfinished: readonly string[]) {
    this.#ports = ports;
    this.#inDoubt = new Set(unfinished);
  }

  /** Restates the groups that still need it. Call it regularly. */
  restate({ monotonicMs }: Now): void {
    if (monotonicMs < this.#restateAtMs) return;
    this.#restateAtMs = monotonicMs + retryMs;
    for (const group of this.#inDoubt) {
      if (this.#ports.pending.has(group)) continue;
      const plan = (): ChangePlan => this.#ports.planRestatement(group);
      this.#announce(group, 'reading', 'upkeep', plan, (result) => {
        if (result === 'held') this.#inDoubt.delete(group);
      });
    }
  }

  /**
   * Whether the group may be about to read other messages, or in another order. A settlement under the old rules could
   * cover messages of the new rules.
   */
  isBlocked(group: string): boolean {
    return this.#inDoubt.has(group) || this.#ports.pending.changes(group) === 'reading';
  }

  change(change: Change, now: Now): void {
    const { pending, plan, effects } = this.#ports;
    const { type, ticket, group } = change;
    const respond: Ended = (result) =>
      result === 'held' ? effects.emit({ type: responseTo[type], ticket }) : effects.refuse(ticket, result);
    if (pending.has(group)) {
      if (!pending.defer(change)) respond('too-many');
      return;
    }
    const first = this.#inDoubt.has(group) ? 'store-failed' : plan(change, now);
    const kind = type === 'remove' ? 'freeing' : 'new';
    if (typeof first === 'string') respond(first);
    else if (first.records.length === 0) respond('held');
    // Workers repeat the definition of their group when they start.
    else if (first.changes === 'nothing') this.#write(group, first, 'work', respond);
    else this.#announce(group, first.changes, kind, (then) => plan(change, then), respond);
  }

  /**
   * A mark of an earlier owner has arrived after this owner started. No majority had the mark in time, so no records of
   * the change follow the mark.
   */
  arrivedLate(mark: ChangeMark): void {
    if (!mark.hasEnded && !this.#inDoubt.has(mark.group)) this.#ports.effects.write([{ ...mark, hasEnded: true }]);
  }

  /** The records are planned after the announcement, because workers can settle messages meanwhile. */
  #announce(
    group: string,
    changes: ChangePlan['changes'],
    kind: WriteKind,
    plan: (now: Now) => ChangePlan | Refusal,
    ended: Ended,
  ): void {
    const { pending, nextToken, writeMark, effects } = this.#ports;
    const mark = { kind: 'change', group, token: nextToken(), hasEnded: false } as const;
    const end: Ended = (result) => {
      pending.end(group);
      ended(result);
      const isCertain = result !== 'no-owner' && !this.#inDoubt.has(group);
      if (isCertain) effects.write([{ ...mark, hasEnded: true }]);
    };
    pending.begin(group, changes);
    writeMark(mark, kind, (confirmation, now) => {
      const planned = confirmation === 'held' ? plan(now) : refusalOf(confirmation);
      if (typeof planned !== 'string') {
        pending.begin(group, planned.changes);
        this.#write(group, planned, kind, end);
        return;
      }
      pending.end(group);
      this.#ports.ended(group, changes, confirmation === 'lost' ? 'lost' : 'failed', now);
      if (confirmation === 'held') end(planned);
      else ended(planned);
    });
  }

  #write(group: string, { records, changes }: ChangePlan, kind: WriteKind, ended: Ended): void {
    if (records.length === 0) {
      ended('held');
      return;
    }
    this.#ports.write(group, records, kind, (confirmation, now) => {
      this.#ports.ended(group, changes, confirmation, now);
      ended(confirmation === 'held' ? confirmation : refusalOf(confirmation));
    });
  }
}

function refusalOf(confirmation: 'failed' | 'lost'): Refusal {
  return confirmation === 'failed' ? 'store-failed' : 'no-owner';
}
