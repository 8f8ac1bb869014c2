import type { SyncResponse } from '@grapevine/shared/contracts/node-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { EndpointPorts } from './endpoint.ts';

/** Reads new messages after `since`; with `consistency`, only from a node that has everything that it covers. */
export type ReadDelta = (since: string | undefined, consistency: string | undefined) => Promise<SyncResponse>;

/** Milliseconds between two reads of a waiting sync while no node reports changes. */
const pollMs = 1_000;

/**
 * Returns the first delta with messages or erasures, or an empty one when `waitMs` have passed, the client has disconnected or the service
 * stops. Its token always covers `since`. Throws `NOT_YET` if no node has everything that `required` covers.
 */
export async function pollDelta(
  { changes, clock }: Pick<EndpointPorts, 'changes' | 'clock'>,
  { since, required, topics, waitMs, signal }: PollRequest,
  read: ReadDelta,
): Promise<SyncResponse> {
  const deadlineMs = clock.monotonicMs() + waitMs;
  using watch = changes.watch(new Set(topics));
  let from = since;
  if (required !== undefined) {
    const delta = await read(since, required);
    if (hasNews(delta)) return delta;
    from = delta.token;
  }
  for (;;) {
    const delta = await readCovered(read, from, changes.token);
    const leftMs = deadlineMs - clock.monotonicMs();
    if (hasNews(delta) || leftMs <= 0 || signal?.aborted === true || changes.stopped) return delta;
    if (!delta.more) await watch.changed(changes.live ? leftMs : Math.min(leftMs, pollMs), signal);
    from = delta.token;
  }
}

function hasNews({ items, erased = [] }: SyncResponse): boolean {
  return items.length + erased.length > 0;
}

export interface PollRequest {
  readonly since: string | undefined;
  /** The client's consistency token. */
  readonly required: string | undefined;
  readonly topics: readonly string[];
  readonly waitMs: number;
  readonly signal: AbortSignal | undefined;
}

/**
 * Reads from a node that already has the change that ended the wait. If there is none, reads from any node: missing messages then end the
 * next wait or come with the next sync.
 */
async function readCovered(
  read: ReadDelta,
  since: string | undefined,
  consistency: string | undefined,
): Promise<SyncResponse> {
  try {
    return await read(since, consistency);
  } catch (error) {
    if (!(error instanceof GrapevineError && error.code === 'NOT_YET')) throw error;
    return read(since, undefined);
  }
}
