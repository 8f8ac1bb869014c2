import type { GroupState } from '../groups/group-state.ts';
import type { GroupRecord, Place } from './records.ts';

/** Returns the record that settles jobs of which only the positions are known. */
export function settlementOf({ group, replay }: GroupState, jobs: readonly Place[]): GroupRecord {
  const settled = jobs.map(({ origin, seq }) => ({ origin, ranges: [[seq, seq + 1] as const] }));
  return { kind: 'settle', group, replay, settled };
}
