import { ChangeMarks } from '../groups/change-marks.ts';
import { Groups } from '../groups/groups.ts';
import { ClaimBoard } from '../ownership/claim-board.ts';
import { UnaccountedClaims } from '../ownership/unaccounted-claims.ts';
import { LatestPlans } from '../plans/latest-plans.ts';
import { Refusals } from '../plans/refusals.ts';
import type { Claim, PlacedRecord, UnknownLeases } from './records.ts';

/** What the records on this node's disk say, whichever node wrote them. */
export class KnownRecords {
  /** How many entries of each log this includes. */
  readonly applied = new Map<string, number>();
  readonly board = new ClaimBoard();
  readonly unaccounted = new UnaccountedClaims();
  readonly marks = new ChangeMarks();
  readonly groups = new Groups();
  readonly plans = new LatestPlans();
  readonly refusals: Refusals;

  /** `usualMs` returns the wall-clock time that most members show. */
  constructor(usualMs: () => number) {
    this.refusals = new Refusals(usualMs);
  }

  /**
   * Applies records that are on disk. Records from before the first event come in parts, because there can be too many
   * for one event.
   */
  apply(records: readonly PlacedRecord[]): void {
    for (const { record } of records) {
      if (record.kind === 'claim') {
        this.board.claimed(record.claim);
        this.unaccounted.claimed(record.claim);
      } else if (record.kind === 'accounted') this.unaccounted.accounted(record.claim);
      else if (record.kind === 'change') this.marks.apply(record);
      else if (record.kind === 'release') this.board.released(record);
      else if (record.kind === 'refusals') this.refusals.apply(record);
      else this.groups.apply(record);
    }
  }

  /** Whether a record says nothing that later records do not say, so that it can be erased. */
  isObsolete({ record, ...position }: PlacedRecord): boolean {
    if (record.kind === 'claim' || record.kind === 'accounted') return this.board.isObsolete(record.claim);
    if (record.kind === 'change') return this.marks.isObsolete(record);
    if (record.kind === 'release') return this.board.isObsolete(record.to);
    if (record.kind === 'refusals') return this.refusals.isObsolete(record);
    return this.groups.find(record.group)?.isReplaced(position) === true;
  }

  /**
   * Returns the leases that earlier owners of the slot may have granted without writing them down; undefined if there
   * are none. A release names these leases. Without a release, any known message may be leased for `leaseMs`.
   */
  unknownLeasesBefore(claim: Claim, leaseMs: number): UnknownLeases | undefined {
    if (this.unaccounted.before(claim).length === 0) return undefined;
    const release = this.board.releaseTo(claim);
    return release === undefined ? { messages: new Map(this.applied), leaseMs } : release.unknown;
  }
}
