import {
  GrapevineError,
  type GroupReport,
  type Job,
  JobPostponed,
  JobRejected,
  type Queue,
  RetryLater,
} from '@grapevine/client/connect.ts';
import type { EndpointConfig } from '@grapevine/shared/config/schema.ts';
import { idOfRun } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import type { Stoppable } from '@grapevine/shared/process/lifecycle.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import type { Logger } from 'pino';
import type { Evaluate } from '../expressions/evaluator-pool.ts';
import { reshapeJob } from '../expressions/reshape-job.ts';
import type { DeliveryMetrics } from './delivery-metrics.ts';
import { EndpointBreaker } from './endpoint-breaker.ts';
import type { Receiver } from './receiver.ts';

/** The work queue of an endpoint. */
export type EndpointQueue = Pick<Queue, 'define' | 'work' | 'inspect'>;

export interface EndpointPorts {
  readonly queue: EndpointQueue;
  readonly receiver: Receiver;
  /** Absent if the endpoint has no expressions. */
  readonly evaluate?: Evaluate | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly metrics: DeliveryMetrics;
  readonly logger: Logger;
  /** Resolves after some milliseconds, or when the signal is aborted. */
  readonly pause?: typeof pause;
}

/**
 * What an endpoint does at present.
 * - `waiting`: until a time, after failures or because the receiver wants no requests.
 * - `paused`: by an operator, or because the receiver wants no more webhooks.
 * - `failed`: its work queue cannot be used.
 */
interface State {
  readonly state: 'delivering' | 'waiting' | 'paused' | 'failed';
  readonly until?: string;
}

export interface EndpointReport extends State, Partial<GroupReport> {
  readonly name: string;
  /** Only the server of the endpoint's URL, because the rest of a URL can contain a secret. */
  readonly server: string;
  /** What went wrong last, unless a webhook was delivered since. */
  readonly reason?: string;
}

/**
 * Time for open requests to finish when the endpoint stops, in milliseconds. The whole process must stop within 9 s.
 */
const drainMs = 5_000;
/** Time for `drainMs`, and for reporting the outcomes of the requests to the work queue. */
const stopMs = 7_000;
/** Pause after an error of the work queue that retries cannot solve, such as a missing permission. */
const problemPauseMs = 10_000;
/** Longest wait for the state of the work queue, in milliseconds. */
const inspectMs = 3_000;

/** Sends the messages of some topics to a URL, until it is stopped. */
export class Endpoint implements Stoppable {
  readonly name: string;
  readonly #config: EndpointConfig;
  readonly #ports: EndpointPorts;
  readonly #pause: typeof pause;
  readonly #breaker: EndpointBreaker;
  /** Ends the work on the queue. */
  readonly #stopping = new AbortController();
  /** Ends open requests. */
  readonly #cancelling = new AbortController();
  readonly #running: Promise<void>;
  #state: State = { state: 'delivering' };
  #reason: string | undefined;

  /** Starts immediately. */
  constructor(name: string, config: EndpointConfig, ports: EndpointPorts) {
    this.name = name;
    this.#config = config;
    this.#ports = ports;
    this.#breaker = new EndpointBreaker(ports.clock);
    this.#pause = ports.pause ?? pause;
    ports.metrics.setFailing(name, false);
    this.#running = this.#run();
  }

  /** Whether the endpoint delivers, and how much it has to do. */
  async report(): Promise<EndpointReport> {
    const { name } = this;
    const server = new URL(this.#config.url).origin;
    const signal = AbortSignal.timeout(inspectMs);
    try {
      const { paused, ...figures } = await this.#ports.queue.inspect({ signal });
      const reason = this.#reason === undefined ? {} : { reason: this.#reason };
      return { name, server, ...(paused ? { state: 'paused' } : this.#state), ...reason, ...figures };
    } catch (error) {
      const silence = `the work queue has not responded within ${inspectMs / 1_000} s`;
      return { name, server, state: 'failed', reason: error instanceof GrapevineError ? reasonOf(error) : silence };
    }
  }

  /** Lets open requests finish. Webhooks whose requests take too long are sent again later. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    const timer = setTimeout(() => this.#cancelling.abort(), drainMs);
    const isOver = new AbortController();
    await Promise.race([this.#running, pause(stopMs, isOver.signal)]);
    isOver.abort();
    clearTimeout(timer);
    this.#ports.metrics.forget(this.name);
    this.#ports.receiver.close();
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopping;
    const { queue, metrics, logger } = this.#ports;
    // `skipBefore` has an effect only on a new group, which begins with the messages since the first attempt to define
    // it.
    let skipBefore: Date | undefined;
    while (!signal.aborted) {
      try {
        skipBefore ??= new Date(this.#ports.clock.wallMs());
        const { topics, filter, ordered, retryDelaysMs } = this.#config;
        const maxAttempts = maxAttemptsOf(retryDelaysMs);
        await queue.define({ topics, filter, ordered, maxAttempts, skipBefore }, { signal });
        skipBefore = undefined;
        if (this.#state.state === 'failed') {
          this.#reason = undefined;
          metrics.setFailing(this.name, false);
        }
        await this.#work();
      } catch (error) {
        if (signal.aborted) return;
        const reason = reasonOf(error);
        logger.error({ reason }, 'cannot read the messages of this endpoint');
        this.#state = { state: 'failed' };
        this.#reason = reason;
        metrics.setFailing(this.name, true);
        await this.#pause(problemPauseMs, signal);
      }
    }
  }

  async #work(): Promise<void> {
    const { queue, clock, logger } = this.#ports;
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      const { waitMs } = this.#breaker;
      if (waitMs > 0) {
        const until = new Date(clock.wallMs() + waitMs).toISOString();
        this.#state = { state: 'waiting', until };
        logger.warn({ until, reason: this.#reason }, 'webhooks wait, because the receiver fails');
        await this.#pause(waitMs, signal);
      }
      this.#state = { state: 'delivering' };
      const { isTrial } = this.#breaker;
      const round = new AbortController();
      const handle = async (job: Job): Promise<void> => {
        try {
          const webhook = await this.#reshape(job);
          if (webhook !== undefined) await this.#deliver(webhook);
        } finally {
          if (this.#breaker.isTrial !== isTrial || this.#breaker.waitMs > 0) round.abort();
        }
      };
      const concurrency = isTrial ? 1 : this.#config.concurrency;
      await queue.work(handle, { concurrency, signal: AbortSignal.any([signal, round.signal]), keepSealed: true });
    }
  }

  /** Returns undefined if the message is not to be sent. Throws `JobRejected` if an expression fails. */
  async #reshape(job: Job): Promise<Job | undefined> {
    const { evaluate, random, metrics, logger } = this.#ports;
    if (evaluate === undefined) return job;
    const { signal } = this.#cancelling;
    try {
      const webhook = await reshapeJob(job, evaluate, signal);
      if (webhook === undefined) metrics.countUnsent(this.name, 'filtered');
      return webhook;
    } catch (error) {
      if (error instanceof JobRejected) {
        metrics.countUnsent(this.name, 'rejected');
        logger.error({ id: job.id, reason: error.message }, 'an expression fails for a message; it is a dead letter');
        throw error;
      }
      if (signal.aborted) throw new JobPostponed('the service stopped before the webhook was sent', 0);
      this.#reason = reasonOf(error);
      throw new RetryLater(this.#reason, retryDelayMs(this.#config.retryDelaysMs, job.attempt, random));
    }
  }

  /** Throws `RetryLater` if the webhook was not delivered. */
  async #deliver(job: Job): Promise<void> {
    const { queue, receiver, clock, random, metrics, logger } = this.#ports;
    const startMs = clock.monotonicMs();
    const { signal } = this.#cancelling;
    const id = idOfRun(job.id, job.headers);
    const outcome = await receiver.send({ ...job, id }, clock.wallMs(), signal);
    const nowMs = clock.monotonicMs();
    const isCancelled = outcome.kind === 'failed' && signal.aborted;
    if (isCancelled) throw new JobPostponed('the service stopped before the receiver responded', 0);
    metrics.record(this.name, outcome.kind, nowMs - startMs);
    const delivery = { id, attempt: job.attempt };
    if (outcome.kind === 'delivered') {
      this.#breaker.succeeded();
      this.#reason = undefined;
      logger.debug(delivery, 'delivered a webhook');
      return;
    }
    const reason = outcome.kind === 'gone' ? 'the receiver wants no more webhooks (410)' : outcome.reason;
    this.#reason = reason;
    if (outcome.kind === 'gone') {
      // Every node stores the pause, so the pause lasts until an operator lets the group continue.
      await queue.define({ paused: true });
      logger.error({ ...delivery, reason }, 'this endpoint is paused until an operator lets it continue');
      throw new JobPostponed(reason, 0);
    }
    this.#breaker.failed(outcome, job.attempt);
    const delayMs = Math.max(outcome.retryAfterMs ?? 0, retryDelayMs(this.#config.retryDelaysMs, job.attempt, random));
    logger.warn({ ...delivery, reason, retryInMs: Math.round(delayMs) }, 'a webhook was not delivered');
    throw new RetryLater(reason, delayMs);
  }
}

function reasonOf(error: unknown): string {
  return error instanceof GrapevineError ? `${error.message} [${error.code}]` : String(error);
}

/** The first attempt and one after each delay. */
function maxAttemptsOf(delaysMs: readonly number[]): number {
  return delaysMs.length + 1;
}

/**
 * Returns how long to wait after attempt number `attempt` (from 1) has failed. Up to a fifth of the delay is random, so
 * that webhooks that failed together do not return together. If an operator has allowed more attempts, these attempts
 * get the last delay.
 */
function retryDelayMs(delaysMs: readonly number[], attempt: number, random: Random): number {
  return (delaysMs[attempt - 1] ?? delaysMs.at(-1) ?? 0) * (1 - random.float() / 5);
}
