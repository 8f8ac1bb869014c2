/** What has become of a job. */
export interface JobStatus<Result = unknown, Progress = unknown> {
  /** The last four are final. */
  readonly state: 'waiting' | 'running' | 'done' | 'dead' | 'cancelled' | 'erased';
  /** Failed attempts so far. */
  readonly attempts: number;
  /** What the job waits for, such as `no-worker`, `retry`, `scheduled`, `key` or `paused`. */
  readonly why: string | undefined;
  /** When the wait ends, if that time is known. */
  readonly until: Date | undefined;
  /** Why the last attempt failed, or why a job that is done has no result. */
  readonly reason: string | undefined;
  /** What the worker of a running job has reported last. */
  readonly progress: Progress | undefined;
  /** What the worker of a job that is done has returned. */
  readonly result: Result | undefined;
}

/** A `JobStatus` whose `result` has the type `Result` after a check for `state === 'done'`. */
export type NarrowedJobStatus<Result = unknown, Progress = unknown> = JobStatus<Result, Progress> &
  ({ readonly state: 'done'; readonly result: Result } | { readonly state: Exclude<JobStatus['state'], 'done'> });

/** A status as the web API sends it. `unknown`: there is no such job that this client may see. */
export interface JobStatusData {
  readonly id: string;
  readonly state: JobStatus['state'] | 'unknown';
  readonly attempts: number;
  readonly why: string | null;
  readonly until: string | null;
  readonly reason: string | null;
  readonly progress: string | null;
  readonly result: string | null;
}

export function hasEnded({ state }: Pick<JobStatusData, 'state'>): boolean {
  return state !== 'waiting' && state !== 'running';
}

export function statusFrom<Result, Progress>(
  state: JobStatus['state'],
  { attempts, why, until, reason, progress, result }: JobStatusData,
): NarrowedJobStatus<Result, Progress> {
  return {
    state,
    attempts,
    why: why ?? undefined,
    until: until ? new Date(until) : undefined,
    reason: reason ?? undefined,
    progress: progress ? JSON.parse(progress) : undefined,
    result: result ? JSON.parse(result) : undefined,
  };
}

/** What `result()` throws for a job that has ended without a result. */
export class JobFailed extends Error {
  override readonly name = 'JobFailed';
  /**
   * How the job ended: `dead`, `cancelled` or `erased`. It is `done` if the job succeeded, but the cluster has not
   * recorded its result or the result cannot be decrypted.
   */
  readonly state: JobStatus['state'];
  readonly reason: string | undefined;

  constructor(id: string, { state, reason }: JobStatus) {
    super(`The job ${id} is ${state}${reason === undefined ? '.' : `: ${reason}`}`);
    this.state = state;
    this.reason = reason;
  }
}
