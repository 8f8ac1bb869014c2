import { setTimeout as delay } from 'node:timers/promises';
import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { backoffMs } from '@grapevine/shared/resilience/backoff.ts';
import { tooManyOpen } from '../../limit/reserved-slots.ts';
import type { Exchange } from '../engines/exchange.ts';
import { ClientDisconnected, RequestNotSent } from '../engines/failures.ts';
import { StreamedBody } from '../engines/request-body.ts';
import type { UpstreamResponse } from '../engines/upstream-response.ts';
import { isBackpressure } from '../health/partial-failure.ts';
import type { UpstreamInstance } from '../health/upstream-instance.ts';
import { admitted, type ChoicePorts, chooseInstance, noPeers, setPeers, tierOf } from './choose-instance.ts';
import { lowest, type Rank, unranked } from './ranked-choice.ts';
import { RetryBudget } from './retry-budget.ts';
import { isIdempotent, type RetryTarget, retryTargetAfter } from './retry-policy.ts';
import { instanceFor, type Sticky } from './sticky.ts';

export interface GroupOptions extends Pick<GatewayConfig, 'retry' | 'breaker'> {
  readonly slowStartMs?: number;
  /** Asks the source of the instances again, if the list may be out of date. */
  readonly refresh?: () => Promise<void> | undefined;
}

/** Longest time that the last attempt of a request waits for new instances. */
const refreshMs = 500;

export interface GroupPorts {
  readonly clock: Clock;
  readonly random: Random;
}

/** Counts of the attempts after the first. */
export interface RetryCounts {
  retries: number;
  hedges: number;
  /** Retries that the budget did not allow. */
  withheld: number;
}

export const noRetries = (): RetryCounts => ({ retries: 0, hedges: 0, withheld: 0 });

/** The instances of one upstream. Selects an instance for each request, and another instance for each retry. */
export class UpstreamGroup {
  readonly name: string;
  readonly sticky: Sticky | undefined;
  #instances: readonly UpstreamInstance[] = [];
  #ranks: ReadonlyMap<UpstreamInstance, Rank> = new Map();
  readonly #options: GroupOptions;
  readonly #ports: GroupPorts;
  readonly #choice: ChoicePorts<UpstreamInstance>;
  readonly #budget: RetryBudget;
  readonly counts: RetryCounts;

  constructor(name: string, options: GroupOptions, ports: GroupPorts, sticky?: Sticky, counts = noRetries()) {
    this.counts = counts;
    this.name = name;
    this.sticky = sticky;
    this.#options = options;
    this.#ports = ports;
    this.#choice = {
      peers: noPeers(sticky !== undefined, options.slowStartMs ?? 0),
      rankOf: (instance) => this.#ranks.get(instance) ?? unranked,
      random: ports.random,
    };
    this.#budget = new RetryBudget(options.retry.budgetRatio, ports.clock.monotonicMs());
  }

  get instances(): readonly UpstreamInstance[] {
    return this.#instances;
  }

  /** Replaces the instances, after they were discovered. `ranks` has the same order. */
  setInstances(instances: readonly UpstreamInstance[], ranks: readonly Rank[]): void {
    this.#instances = instances;
    this.#ranks = new Map(instances.map((instance, index) => [instance, ranks[index] ?? unranked]));
    setPeers(instances, this.#choice);
  }

  /**
   * Sends an exchange to an instance, and retries it while that is safe and useful, and while time, attempts and budget
   * allow. Rejects with `ClientDisconnected` or with the error for the client.
   */
  async send(exchange: Exchange): Promise<UpstreamResponse> {
    this.#budget.deposit();
    // An unreachable instance may have been replaced, and so may all other instances.
    if (this.instances.some(({ host }) => host.away)) void this.#options.refresh?.();
    /**
     * An instance's own error, such as `NO_QUORUM`, tells the client more than the error that another instance is
     * unreachable.
     */
    let earlier: UpstreamResponse | undefined;
    for (;;) {
      // If `#pick` throws, that error is final. A failed pick adds no attempt, so retries would repeat the pick until
      // their budget is empty.
      const instance = this.#pick(exchange);
      let retryTarget: RetryTarget;
      try {
        const response = await this.#attempt(exchange, instance);
        if (response.status < 500 || isBackpressure(response)) return response;
        retryTarget = this.#retryTarget(exchange, response);
        if (retryTarget === 'none') return response;
        if ('cancel' in response.body) response.body.cancel();
        else earlier = response;
      } catch (error) {
        const refreshing = instance.host.away ? this.#options.refresh?.() : undefined;
        if (refreshing !== undefined && exchange.tried.length === this.#options.retry.attempts - 1)
          await Promise.race([refreshing, delay(refreshMs, undefined, { ref: false })]);
        retryTarget = this.#retryTarget(exchange, { error });
        if (retryTarget === 'none' && earlier !== undefined && error instanceof RequestNotSent) return earlier;
        if (retryTarget === 'none') throw error;
      }
      if (retryTarget === 'any-instance') await this.#backOff(exchange);
      if (exchange.cancelled) throw new ClientDisconnected('the client went away between two attempts');
      const { body } = exchange.options;
      if (body instanceof StreamedBody && body.errored !== null) throw body.errored;
    }
  }

  /** Rejects like `UpstreamInstance.send`. */
  #attempt(exchange: Exchange, instance: UpstreamInstance): Promise<UpstreamResponse> {
    const { options } = exchange;
    const mayHedge = options.hedgeAfterMs !== undefined && isIdempotent(options) && options.body === undefined;
    return mayHedge ? this.#hedged(exchange, instance) : instance.send(exchange, this.#choice.peers);
  }

  #retryTarget(exchange: Exchange, outcome: { readonly status: number } | { readonly error: unknown }): RetryTarget {
    if (exchange.cancelled || exchange.tried.length >= this.#options.retry.attempts) return 'none';
    const retryTarget = retryTargetAfter(outcome, exchange.options);
    const others = this.#untried(exchange).length > 0;
    if (retryTarget === 'none' || (retryTarget === 'other-instance' && !others)) return 'none';
    const nowMs = this.#ports.clock.monotonicMs();
    if (nowMs >= exchange.options.deadlineMs) return 'none';
    if (!this.#budget.withdraw(nowMs)) {
      this.counts.withheld++;
      return 'none';
    }
    this.counts.retries++;
    return others ? 'other-instance' : 'any-instance';
  }

  /**
   * Starts a second attempt at another instance when the first is slow. The first good response is used, and the other
   * attempt is cancelled.
   */
  async #hedged(exchange: Exchange, first: UpstreamInstance): Promise<UpstreamResponse> {
    const response = first.send(exchange, this.#choice.peers);
    const hedgeDelay = new AbortController();
    const stopWaiting = (): void => hedgeDelay.abort();
    response.then(stopWaiting, stopWaiting);
    const isLate = await delay(exchange.options.hedgeAfterMs, true, { signal: hedgeDelay.signal }).catch(() => false);
    if (!isLate || exchange.cancelled) return response;
    const others = this.#untried(exchange).filter(({ health }) => health.canReplace(first.health));
    const second = this.#choose(others, exchange);
    if (second === undefined || !this.#budget.withdraw(this.#ports.clock.monotonicMs())) return response;
    this.counts.hedges++;
    const winner = await firstSuccess(response, second.send(exchange, this.#choice.peers));
    exchange.cancelOthers(winner);
    return winner;
  }

  /** Full jitter, so that requests that failed together are not retried together. */
  async #backOff({ tried, options }: Exchange): Promise<void> {
    const { clock, random } = this.#ports;
    const longest = 2 * backoffMs({ firstMs: this.#options.retry.backoffMs, maxMs: Infinity }, tried.length - 1);
    const left = options.deadlineMs - clock.monotonicMs();
    await delay(Math.min(left, longest * random.float()));
  }

  /**
   * Returns the instance for the next attempt. A sticky request gets the instance that it is tied to, however busy that
   * instance is.
   */
  #pick(exchange: Exchange): UpstreamInstance {
    const own = this.#stickyInstance(exchange);
    const { client } = exchange.options;
    if (own?.hasCapacity === false && !own.freeSlotFor(client)) throw overloaded();
    if (own?.isReservedAgainst(client)) throw tooManyOpen;
    const instances = admitted(this.instances).filter((instance) => !instance.isReservedAgainst(client));
    const chosen =
      own ??
      (exchange.tried.length > 0 ? this.#choose(this.#untried(exchange), exchange) : undefined) ??
      this.#choose(instances.filter(accepts), exchange) ??
      instances.find((instance) => !instance.health.refuses && instance.freeSlotFor(client));
    if (chosen !== undefined) return chosen;
    if (this.instances.some((instance) => instance.isReservedAgainst(client))) throw tooManyOpen;
    if (this.instances.length === 0) throw refusal('UNAVAILABLE', `No instance of the service ${this.name} was found.`);
    for (const { health } of this.instances) health.breaker.refuse();
    if (!this.instances.every(({ health }) => health.refuses)) throw overloaded();
    const message = 'The service behind the gateway keeps failing. The gateway will try it again later.';
    throw refusal('UNAVAILABLE', message, Math.ceil(this.#options.breaker.resetMs / 1_000));
  }

  #choose(instances: readonly UpstreamInstance[], { options }: Exchange): UpstreamInstance | undefined {
    return chooseInstance(instances, options, this.#choice, this.#ports.clock.monotonicMs());
  }

  /** Returns the instance to which the request is tied, among the best instances that can be reached. */
  #stickyInstance({ options: { affinity } }: Exchange): UpstreamInstance | undefined {
    if (affinity === undefined) return undefined;
    const reachable = admitted(this.instances).filter(({ host, health }) => !host.away && !health.refuses);
    // A cookie shows that its instance has served, even if this process has not checked that instance yet.
    const isUnchecked = ({ health }: UpstreamInstance): boolean =>
      health.checks.readiness === 'unknown' && health.isInUse;
    const unchecked = 'instanceId' in affinity ? this.instances.filter(isUnchecked) : [];
    return instanceFor(affinity, [...lowest(reachable, tierOf), ...unchecked], this.#choice.rankOf);
  }

  /**
   * Returns the instances for another attempt. Broken instances are included, because they may have recovered and the
   * client would otherwise get an error. A sticky request has only the instance that it is tied to.
   */
  #untried(exchange: Exchange): readonly UpstreamInstance[] {
    const own = this.#stickyInstance(exchange);
    const instances = own === undefined ? admitted(this.instances).filter(({ hasCapacity }) => hasCapacity) : [own];
    return instances.filter((instance) => !exchange.tried.includes(instance));
  }
}

function accepts({ hasCapacity, health }: UpstreamInstance): boolean {
  return hasCapacity && !health.refuses;
}

function refusal(code: 'UNAVAILABLE' | 'OVERLOADED', message: string, retryAfterSeconds = 1): GrapevineError {
  return new GrapevineError(code, message, { retryAfterSeconds });
}

function overloaded(): GrapevineError {
  return refusal('OVERLOADED', 'Too many requests are open at the service behind the gateway.');
}

/** Returns the first response that is not a server error, or else the response to the hedge, if a hedge was sent. */
function firstSuccess(first: Promise<UpstreamResponse>, hedge: Promise<UpstreamResponse>): Promise<UpstreamResponse> {
  const successes = [first, hedge].map(async (response) => {
    if ((await response).status >= 500) throw new Error('a server error');
    return response;
  });
  return Promise.any(successes).catch(() =>
    hedge.catch((error: unknown) => (error instanceof RequestNotSent ? first : Promise.reject(error))),
  );
}
