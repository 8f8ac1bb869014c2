export type GroupState = 'not delivered' | 'no worker' | 'paused' | 'failing' | 'unknown' | 'active' | 'idle';

/** The fields of GraphQL's `QueueGroup` that determine its state. */
interface Group {
  readonly owner: string | null;
  readonly paused: boolean;
  readonly depth: number;
  readonly inFlight: number | null;
  readonly activity: { readonly idleMs: number | null; readonly failing: boolean } | null;
}

/** Milliseconds without a request after which a group has no worker. Workers that poll or retry pause for less. */
const absentAfterMs = 10_000;

/** Sums up a group. The state is `unknown` if the group has jobs and its owner does not report its workers. */
export function stateOf({ owner, paused, depth, inFlight, activity }: Group): GroupState {
  if (paused) return 'paused';
  if (owner === null) return 'not delivered';
  if (activity?.failing === true) return 'failing';
  const idleMs = activity?.idleMs ?? Number.POSITIVE_INFINITY;
  if ((inFlight ?? 0) > 0 || idleMs < absentAfterMs) return 'active';
  if (depth === 0) return 'idle';
  return activity === null ? 'unknown' : 'no worker';
}
