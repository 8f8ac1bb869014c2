import type { QueueGroup } from '../../api/queues.ts';
import { orDash, percent } from '../../format.ts';

/** The share of a group's attempts that failed in the last minute. */
export function FailingShare({ group: { activity } }: { readonly group: QueueGroup }) {
  const share = orDash(activity?.failingShare, percent);
  return activity?.failing === true ? <strong data-tone="forked">{share}</strong> : <span>{share}</span>;
}
