import type { Identity } from '@grapevine/shared/identity/identity.ts';

/** The client for which a BFF calls the cluster. */
export interface Caller {
  readonly identity: Identity;
  /** Passed on to nodes, so that the logs of all processes contain the same id for a request. */
  readonly requestId?: string | undefined;
  /** Monotonic time at which the caller stops waiting. */
  readonly deadlineMs?: number | undefined;
  /** Aborted when the caller has disconnected; ends the caller's calls and streams. */
  readonly signal?: AbortSignal | undefined;
  /** The id by which a worker can abandon its request for jobs. */
  readonly leaseCall?: string | undefined;
}
