import {
  type Grapevine,
  type GroupReport,
  type Job,
  JobCancelled,
  JobRejected,
  RetryLater,
} from '@grapevine/client/connect.ts';
import type { OutgoingConfig } from '@grapevine/shared/config/schema.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { Stoppable } from '@grapevine/shared/process/lifecycle.ts';
import { jitteredBackoffMs } from '@grapevine/shared/resilience/backoff.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import { reshapeJob } from '../../expressions/reshape-job.ts';
import { routeBackoff } from '../backoff.ts';
import { clusterName } from '../cluster-name.ts';
import { placeOfTopic, placesIn } from '../path.ts';
import type { CopyOutcome } from '../route-metrics.ts';
import { type CopyingPorts, RouteRun } from '../route-run.ts';
import { failing, type Health, type RouteState } from '../route-state.ts';
import type { RouteQueue } from './route-groups.ts';
import { type Target, UnsupportedMessage } from './target.ts';

export interface OutgoingPorts extends CopyingPorts {
  readonly grapevine: Pick<Grapevine, 'messages' | 'publish'>;
  readonly queue: RouteQueue;
  /**
   * Connects to the target. Messages published since a time may have been copied already, without the queue knowing it.
   * `cluster`: the name of this cluster in paths.
   */
  readonly openTarget: (since: Date, cluster: string) => Promise<Target>;
}

export interface OutgoingReport extends Partial<GroupReport> {
  readonly name: string;
  readonly direction: 'out';
  readonly state: Health['state'] | 'paused';
  /** Why it is failing. */
  readonly reason?: string;
}

/**
 * Each worker has as many messages in progress as the library allows. Together, the workers of a route have less than
 * half of a group's limit.
 */
const concurrency = 100;
const workers = 4;
/** Longest wait for the state of the work queue, in milliseconds. The route is reported as failing then. */
const inspectMs = 3_000;

/**
 * Copies topics to another system or topic, until it is stopped. It is a worker of the group `bridge/NAME`, which
 * remembers what is left to copy.
 */
export class OutgoingRoute implements Stoppable {
  readonly name: string;
  readonly #config: OutgoingConfig;
  readonly #ports: OutgoingPorts;
  readonly #run: RouteRun;
  /** Messages whose last attempt failed. The route fails while there are any, even if other messages are copied. */
  readonly #stuck = new Set<Job>();
  /** When the route first tried to define its group, until that succeeds. */
  #definingSince: Date | undefined;

  /** Starts immediately. */
  constructor(name: string, config: OutgoingConfig, ports: OutgoingPorts) {
    this.name = name;
    this.#config = config;
    this.#ports = ports;
    this.#run = new RouteRun(name, ports, (run) => this.#copyAll(run));
  }

  async report(): Promise<OutgoingReport> {
    const route = { name: this.name, direction: 'out' as const };
    const { health } = this.#run.state;
    try {
      const { paused, ...figures } = await this.#ports.queue.inspect({ signal: AbortSignal.timeout(inspectMs) });
      return { ...route, ...(paused ? { state: 'paused' } : health), ...figures };
    } catch (error) {
      // Workers wait for an unreachable queue without reporting an error, so the report uses this error.
      return { ...route, ...(health.state === 'copying' ? failing(error) : health) };
    }
  }

  stop(): Promise<void> {
    return this.#run.stop();
  }

  async #copyAll(run: RouteRun): Promise<void> {
    const { signal } = run;
    const { grapevine, queue, openTarget, clock } = this.#ports;
    const { topics, filter, start } = this.#config;
    const now = new Date(clock.wallMs());
    this.#definingSince ??= now;
    const skipBefore = start === 'new' ? this.#definingSince : new Date(start === 'all' ? 0 : start);
    // `skipBefore` has an effect only on a new group.
    await queue.define({ topics, filter, ordered: true, maxAttempts: limits.attempts, skipBefore }, { signal });
    this.#definingSince = undefined;
    const cluster = await clusterName(grapevine, clock.wallMs());
    const { oldest = now } = await queue.inspect({ signal });
    const target = await openTarget(oldest, cluster);
    try {
      run.succeeded();
      await this.#work(run, (job) => this.#copy(run, job, target, cluster).finally(() => this.#stuck.delete(job)));
    } finally {
      await target.close();
    }
  }

  /** Returns when the route stops. If a worker fails, throws after all workers have ended. */
  async #work({ signal: stopping }: RouteRun, copy: (job: Job) => Promise<void>): Promise<void> {
    const failed = new AbortController();
    const signal = AbortSignal.any([stopping, failed.signal]);
    const working = Array.from({ length: workers }, () =>
      this.#ports.queue.work(copy, { concurrency, signal, keepSealed: true }).finally(() => failed.abort()),
    );
    await Promise.allSettled(working);
    await Promise.all(working);
  }

  /** Tries until the message is copied, so that an outage of the other system uses up no attempts of the queue. */
  async #copy({ signal, state }: RouteRun, job: Job, target: Target, cluster: string): Promise<void> {
    const { metrics, random, logger } = this.#ports;
    const path = [...placesIn(job.headers), placeOfTopic(cluster, job.topic)];
    for (let attempt = 0; ; attempt++) {
      try {
        const outcome = await this.#copyOnce(job, path, target, signal);
        this.#responded(job, state);
        return metrics.count(this.name, outcome);
      } catch (error) {
        if (error instanceof UnsupportedMessage || error instanceof JobRejected) {
          this.#responded(job, state);
          metrics.count(this.name, 'rejected');
          logger.error({ id: job.id, reason: error.message }, 'a message cannot be copied; it is a dead letter');
          throw new JobRejected(error.message);
        }
        this.#stuck.add(job);
        if (!signal.aborted) state.failed(error);
        await pause(jitteredBackoffMs(routeBackoff, attempt, random), AbortSignal.any([signal, job.signal]));
        if (signal.aborted) throw new RetryLater('the bridge stopped before the message was copied', 0);
        // After a lost lease, the message is delivered again. After a cancellation it is not, and no other message may
        // come to clear the route's failure.
        if (job.signal.reason instanceof JobCancelled) this.#responded(job, state);
        if (job.signal.aborted) throw error;
      }
    }
  }

  async #copyOnce(job: Job, path: readonly string[], target: Target, signal: AbortSignal): Promise<CopyOutcome> {
    const { evaluate } = this.#ports;
    if (await target.isAmong(path)) return 'returned';
    const copy = evaluate === undefined ? job : await reshapeJob(job, evaluate, signal);
    if (copy === undefined) return 'filtered';
    await target.store(copy, path, this.name);
    return 'copied';
  }

  #responded(job: Job, state: RouteState): void {
    this.#stuck.delete(job);
    if (this.#stuck.size === 0) state.succeeded();
  }
}
