import type { LogPosition } from '../../../log/log-position.ts';
import type { Now } from '../../../replication/core/ports.ts';
import { PositionMap } from '../collections/position-map.ts';
import type { Confirmed } from '../ownership/confirmations.ts';
import { compareTokens, type GroupRecord } from '../records/records.ts';
import { settlementOf } from '../records/settlement.ts';
import type { WaitingReason } from '../waiting/waiting-reason.ts';
import { type Ending, type JobResult, type ResultPorts, resultOf } from './job-result.ts';

/** A job whose state is wanted. */
export interface JobQuery extends LogPosition {
  /** Whether its message asks for a result. */
  readonly keepsResult: boolean;
  /** If a repeated publish was stored twice: all its copies in topic order, including this copy. */
  readonly copies?: readonly JobQuery[] | undefined;
}

export type JobState =
  | Ending
  | { readonly state: 'erased' }
  | {
      readonly state: 'open';
      readonly attempts: number;
      readonly reason?: string | undefined;
      readonly why: WaitingReason;
    };

export interface JobStatePorts extends ResultPorts {
  /** The epoch of this owner's claim. */
  readonly epoch: number;
  readonly explain: (job: LogPosition, now: Now) => WaitingReason | undefined;
  readonly write: (records: readonly (GroupRecord | JobResult)[]) => void;
}

/**
 * How long the result of a settled job may take to arrive, in milliseconds. A result is written before its settlement,
 * but a checkpoint in another node's log can repeat the settlement, and reach this node first.
 */
const arrivalMs = 10_000;
/**
 * The most jobs whose results are awaited. A job stays in `#awaitedSinceMs` if its reader gives up, so the map is
 * emptied at this size.
 */
const maxAwaited = 100_000;
const recording: JobState = { state: 'open', attempts: 0, why: { kind: 'recording' } };
const unrecorded: Ending = {
  state: 'done',
  attempts: 0,
  reason:
    'No result was recorded: the group skipped the job, kept no results at that time, or ran on a node of release 0.2.0.',
};

/**
 * Tells readers what has become of the jobs in a slot, for as long as this node owns the slot.
 *
 * Two owners in succession can each write a result for one job, and the first owner's result can arrive at any later
 * time. So, as in Paxos, an owner shows only a result that a majority of the voters has under the owner's own epoch. If
 * the latest result is from an earlier epoch, the owner first writes it again. Every later owner then finds that result
 * as the latest, and all readers get the same result.
 */
export class JobStates {
  /** For each job whose latest result a majority does not have yet, the readers that wait for the confirmation. */
  readonly #unconfirmed = new PositionMap<Confirmed[]>();
  /** Monotonic time at which a settled job was first found without its result. */
  #awaitedSinceMs = new PositionMap<number>();

  /**
   * Call this for every write about a group. Returns the callback that has to get the write's confirmation instead of
   * `confirmed`.
   */
  writing(records: readonly (GroupRecord | JobResult)[], confirmed: Confirmed): Confirmed {
    const results = records.filter((record) => record.kind === 'result');
    if (results.length === 0) return confirmed;
    const readers: Confirmed[] = [];
    for (const result of results) this.#unconfirmed.set(result, readers);
    return (confirmation, now) => {
      for (const result of results) if (this.#unconfirmed.get(result) === readers) this.#unconfirmed.delete(result);
      confirmed(confirmation, now);
      for (const reader of readers) reader(confirmation, now);
    };
  }

  /**
   * Responds once with the states of the jobs. If results of these jobs are being written, first waits for one of those
   * writes, and responds with undefined if that write is not confirmed. A job whose state is still not certain is
   * reported as open, with the reason `recording`.
   */
  read(
    ports: JobStatePorts,
    jobs: readonly JobQuery[],
    now: Now,
    respond: (states: readonly JobState[] | undefined) => void,
  ): void {
    const restated: JobResult[] = [];
    const states = jobs.map((job) => this.#stateOf(ports, job, now, restated));
    // The first settlement may have reached as few voters as the first result. The next owner would run the job again.
    if (restated.length > 0) ports.write([...restated, settlementOf(ports.state, restated)]);
    const readers = jobs.map((job) => this.#unconfirmed.get(job)).findLast((write) => write !== undefined);
    if (readers === undefined) respond(states);
    else {
      readers.push((confirmation, then) =>
        respond(confirmation === 'held' ? jobs.map((job) => this.#stateOf(ports, job, then, [])) : undefined),
      );
    }
  }

  /** Adds a result to `restated` if the result has to be written before it can be shown. */
  #stateOf(ports: JobStatePorts, job: JobQuery, now: Now, restated: JobResult[]): JobState {
    const { state } = ports;
    if (ports.results.isErased(job)) return { state: 'erased' };
    const { copies = [job] } = job;
    if (copies.some((copy) => this.#unconfirmed.has(copy))) return recording;
    const why = state.isSettled(job) ? undefined : (ports.explain(job, now) ?? { kind: 'backlog' as const });
    if (why !== undefined) {
      const { attempts = 0, reason } = state.failure(job) ?? {};
      return { state: 'open', attempts, reason: reason || undefined, why };
    }
    const results = copies.map((copy) => ports.results.resultsOf(state.group, copy, ports.epoch));
    if (!results.every((result) => result !== 'damaged')) return recording;
    const latest = results
      .flat()
      .toSorted((a, b) => compareTokens(a.token, b.token))
      .at(-1);
    if (latest?.token.epoch === ports.epoch) return latest;
    const isAsked = job.keepsResult || state.rules.keepsResults === true;
    const found =
      latest ??
      ports.results.deadLetterOf(state.group, job) ??
      (isAsked ? this.#awaited(job, now) : { state: 'done', attempts: 0 });
    if (found.state === 'open' || found.state === 'erased' || (latest === undefined && !isAsked)) return found;
    this.#awaitedSinceMs.delete(job);
    restated.push(resultOf(ports, job, found));
    return recording;
  }

  #awaited(job: LogPosition, { monotonicMs }: Now): JobState {
    if (this.#awaitedSinceMs.size >= maxAwaited) this.#awaitedSinceMs = new PositionMap();
    const sinceMs = this.#awaitedSinceMs.get(job) ?? monotonicMs;
    this.#awaitedSinceMs.set(job, sinceMs);
    return monotonicMs < sinceMs + arrivalMs ? recording : unrecorded;
  }
}
