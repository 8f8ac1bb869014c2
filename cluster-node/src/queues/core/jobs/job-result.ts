import type { LogPosition } from '../../../log/log-position.ts';
import type { GroupState } from '../groups/group-state.ts';
import type { Token } from '../records/records.ts';

/** How a job has ended. */
export interface Ending {
  readonly state: 'done' | 'dead' | 'cancelled';
  /** Failed attempts. */
  readonly attempts: number;
  /** What its worker returned, as JSON. */
  readonly value?: string | undefined;
  /** Why the job is dead, or why a job that is done does not have the value that it asked to keep. */
  readonly reason?: string | undefined;
}

/**
 * The ending of a job in the log. The result is written before the job's settlement. Of several results, the result
 * with the latest token counts.
 */
export interface JobResult extends LogPosition, Ending {
  readonly kind: 'result';
  readonly group: string;
  readonly token: Token;
}

/** Reads how jobs have ended from this node's disk. */
export interface ResultReader {
  isErased(job: LogPosition): boolean;
  /**
   * Returns the results of a job, in any order; `damaged` while one of them cannot be read. If the epoch `lastEpoch`
   * has a result, the method may return only the latest result of that epoch.
   */
  resultsOf(group: string, job: LogPosition, lastEpoch?: number): readonly JobResult[] | 'damaged';
  /** Searches for the dead letter of a job. Release 0.2.0 wrote no results. */
  deadLetterOf(group: string, job: LogPosition): Ending | undefined;
}

export interface ResultPorts {
  readonly state: GroupState;
  readonly results: ResultReader;
  /** Returns a token that is later than all earlier tokens. */
  readonly nextToken: () => Token;
}

/** Returns a result that is later than all other results of the job. */
export function resultOf(
  { state: { group }, nextToken }: Pick<ResultPorts, 'state' | 'nextToken'>,
  { origin, seq }: LogPosition,
  { state, attempts, value, reason }: Ending,
): JobResult {
  return { kind: 'result', group, origin, seq, token: nextToken(), state, attempts, value, reason };
}
