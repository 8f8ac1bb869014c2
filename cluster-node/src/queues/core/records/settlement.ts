import type { LogPosition } from '../../../log/log-position.ts';
import type { GroupState } from '../groups/group-state.ts';
import type { GroupRecord } from './records.ts';

/** Returns the record that settles jobs of which only the positions are known. */
export function settlementOf({ group, replay }: GroupState, jobs: readonly LogPosition[]): GroupRecord {
  const settled = jobs.map(({ origin, seq }) => ({ origin, ranges: [[seq, seq + 1] as const] }));
  return { kind: 'settle', group, replay, settled };
}
