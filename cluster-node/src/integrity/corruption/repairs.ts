import { isDeepStrictEqual } from 'node:util';
import { type RepairReport, type RepairRequest, repairResponseMs } from '@grapevine/shared/contracts/cluster/repair.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import type { Logger } from 'pino';
import { type RepairParts, RepairRun } from './repair-run.ts';
import type { AdoptRequest, RepairTask } from './repair-task.ts';

export interface RepairsParts extends RepairParts {
  /** Replaces this node's branch of forked logs with the branch of the member `request.adopt`. */
  readonly adopt: (request: AdoptRequest, stop: AbortSignal) => RepairTask;
  /** Name of this node. */
  readonly node: string;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Milliseconds after which `repair` returns a partial report; `repairResponseMs` when absent. */
  readonly responseMs?: number;
}

interface Repair {
  readonly request: RepairRequest;
  readonly task: RepairTask;
  readonly ended: Promise<void>;
  /** Until when a caller who has got a partial report may ask for the final report, by the monotonic clock. */
  awaitedUntilMs: number;
}

/** Repairs that operators request. Only one runs at a time, because each reads everything as fast as it can. */
export class Repairs {
  readonly #parts: RepairsParts;
  readonly #stopped = new AbortController();
  #latest: Repair | undefined;
  #isRunning = false;

  constructor(parts: RepairsParts) {
    this.#parts = parts;
  }

  /**
   * Checks and repairs immediately. Returns a partial report if the repair takes longer than `responseMs`. The repair
   * then continues in the background, and the same request waits for that repair again; only a dry run stops. Throws
   * `REPAIR_UNDER_WAY` while another repair is running.
   */
  async repair(request: RepairRequest): Promise<RepairReport> {
    const { clock, responseMs = repairResponseMs } = this.#parts;
    const responded = new AbortController();
    const repair = this.#continuedBy(request) ?? this.#start(request, responded.signal);
    repair.awaitedUntilMs = 0;
    try {
      await Promise.race([repair.ended, pause(responseMs, responded.signal, clock)]);
      if (!repair.task.complete) repair.awaitedUntilMs = clock.monotonicMs() + responseMs;
      return this.#reportOf(request, repair.task);
    } finally {
      responded.abort();
    }
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#latest?.ended.catch(() => undefined);
  }

  /** A repair may end between two requests of its caller, who must not start it again by accident. */
  #continuedBy(request: RepairRequest): Repair | undefined {
    const latest = this.#latest;
    if (latest === undefined || request.dryRun || this.#stopped.signal.aborted) return undefined;
    const isAwaited = this.#isRunning || this.#parts.clock.monotonicMs() < latest.awaitedUntilMs;
    return isAwaited && isDeepStrictEqual(request, latest.request) ? latest : undefined;
  }

  #start(request: RepairRequest, responded: AbortSignal): Repair {
    const { node, logger } = this.#parts;
    if (this.#isRunning || this.#stopped.signal.aborted) {
      throw new GrapevineError('REPAIR_UNDER_WAY', `Node ${node} is busy with another repair.`);
    }
    const stop = request.dryRun ? AbortSignal.any([this.#stopped.signal, responded]) : this.#stopped.signal;
    const { adopt } = request;
    const task: RepairTask =
      adopt === undefined ? new RepairRun(this.#parts, request, stop) : this.#parts.adopt({ ...request, adopt }, stop);
    logger.warn(request, 'an operator requested a repair');
    this.#isRunning = true;
    const ended = task.run().finally(() => {
      this.#isRunning = false;
    });
    // If the caller has left, this is the only place that reports the outcome.
    ended.then(
      () => this.#logResult(this.#reportOf(request, task)),
      (error: unknown) => logger.error({ err: error }, 'a repair failed'),
    );
    this.#latest = { request, task, ended, awaitedUntilMs: 0 };
    return this.#latest;
  }

  #reportOf({ dryRun }: RepairRequest, task: RepairTask): RepairReport {
    const { complete, indexes = 0 } = task;
    return { node: this.#parts.node, dryRun, complete, indexes, origins: task.report() };
  }

  /** Leaves out the messages of a replaced history, because no erasure reaches a log file. */
  #logResult({ dryRun, complete, indexes, origins }: RepairReport): void {
    const findings = origins
      .filter(({ state }) => state !== 'sound')
      .map(({ origin, state, damaged, mended, treeNodes, left }) => ({
        origin,
        state,
        damaged,
        mended,
        treeNodes,
        left,
      }));
    this.#parts.logger.info({ dryRun, complete, indexes, findings }, 'a repair has ended');
  }
}
