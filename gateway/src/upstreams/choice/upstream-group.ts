import { setTimeout as delay } from 'node:timers/promises';
import type { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { backoffMs } from '@grapevine/shared/resilience/backoff.ts';
import type { Exchange } from '../engines/exchange.ts';
import { ClientDisconnected, RequestNotSent } from '../engines/failures.ts';
import { StreamedBody } from '../engines/request-body.ts';
import type { UpstreamResponse } from '../engines/upstream-response.ts';
import { isBackpressure } from '../health/partial-failure.ts';
import type { UpstreamInstance } from '../health/upstream-instance.ts';
import { byPriority, chooseByWeight, type Rank, unranked } from './ranked-choice.ts';
import { RetryBudget } from './retry-budget.ts';
import { isIdempotent, type RetryTarget, retryTargetAfter } from './retry-policy.ts';
import { instanceFor, type Sticky } from './sticky.ts';

export interface RetryOptions {
  /** Attempts per request, including the first. */
  readonly attempts: number;
  /** Sustained retries per request. */
  readonly budgetRatio: number;
  /** Mean delay before the same instance is retried, in milliseconds. It doubles with each retry. */
  readonly backoffMs: number;
}

export interface GroupPorts {
  readonly clock: Clock;
  readonly random: Random;
}

/** Counts of further attempts after the first. */
export interface RetryCounts {
  readonly retries: number;
  readonly hedges: number;
  /** Retries that the budget did not allow. */
  readonly withheld: number;
}

/**
 * Largest share of instances that may be avoided because they look unhealthy. Above it, the health checks are more
 * likely to be wrong.
 */
const maxUnhealthyShare = 0.5;

/** The instances of one upstream. Selects an instance for each request, and another one for each retry. */
export class UpstreamGroup {
  readonly name: string;
  readonly sticky: Sticky | undefined;
  #instances: readonly UpstreamInstance[] = [];
  /** Instances by priority, the lowest first. */
  #levels: readonly (readonly UpstreamInstance[])[] = [];
  #ranks: ReadonlyMap<UpstreamInstance, Rank> = new Map();
  readonly #retry: RetryOptions;
  readonly #breakerResetMs: number;
  readonly #ports: GroupPorts;
  readonly #budget: RetryBudget;
  readonly counts = { retries: 0, hedges: 0, withheld: 0 } satisfies RetryCounts;

  /** `breakerResetMs`: how long a breaker stays open, for the `Retry-After` of responses. */
  constructor(name: string, retry: RetryOptions, breakerResetMs: number, ports: GroupPorts, sticky?: Sticky) {
    this.name = name;
    this.sticky = sticky;
    this.#retry = retry;
    this.#breakerResetMs = breakerResetMs;
    this.#ports = ports;
    this.#budget = new RetryBudget(retry.budgetRatio, ports.clock.monotonicMs());
  }

  get instances(): readonly UpstreamInstance[] {
    return this.#instances;
  }

  /** Replaces the instances, after they were discovered. */
  setInstances(instances: readonly UpstreamInstance[], ranks: ReadonlyMap<UpstreamInstance, Rank>): void {
    this.#instances = instances;
    this.#ranks = ranks;
    this.#levels = byPriority(instances, this.#rankOf);
  }

  /**
   * Sends an exchange to an instance, and retries it while that is safe and useful, and while time, attempts and budget
   * allow. Rejects with `ClientDisconnected` or with the error for the client.
   */
  async send(exchange: Exchange): Promise<UpstreamResponse> {
    this.#budget.deposit();
    for (;;) {
      let retryTarget: RetryTarget;
      try {
        const response = await this.#attempt(exchange);
        if (response.status < 500 || isBackpressure(response)) return response;
        retryTarget = this.#retryTarget(exchange, response);
        if (retryTarget === 'none') return response;
        if ('cancel' in response.body) response.body.cancel();
      } catch (error) {
        retryTarget = this.#retryTarget(exchange, { error });
        if (retryTarget === 'none') throw error;
      }
      if (retryTarget === 'any-instance') await this.#backOff(exchange);
      if (exchange.cancelled) throw new ClientDisconnected('the client went away between two attempts');
      const { body } = exchange.options;
      if (body instanceof StreamedBody && body.errored !== null) throw body.errored;
    }
  }

  /** Throws, or rejects, like `UpstreamInstance.send`. */
  #attempt(exchange: Exchange): Promise<UpstreamResponse> {
    const instance = this.#pick(exchange);
    const { hedgeAfterMs } = exchange.options;
    return hedgeAfterMs === undefined ? instance.send(exchange) : this.#hedged(exchange, instance, hedgeAfterMs);
  }

  #retryTarget(exchange: Exchange, outcome: { readonly status: number } | { readonly error: unknown }): RetryTarget {
    if (exchange.cancelled || exchange.tried.length >= this.#retry.attempts) return 'none';
    const retryTarget = retryTargetAfter(outcome, exchange.options);
    const others = this.#candidates(exchange).length > 0;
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
   * Starts a second attempt at another instance when the first is slow and the request is idempotent. The first good
   * response is used, and the other attempt is cancelled.
   */
  async #hedged(exchange: Exchange, first: UpstreamInstance, afterMs: number): Promise<UpstreamResponse> {
    const response = first.send(exchange);
    const { options, tried } = exchange;
    if (!isIdempotent(options) || options.body !== undefined) return response;
    const hedgeDelay = new AbortController();
    const late = delay(afterMs, undefined, { signal: hedgeDelay.signal }).then(
      () => 'late' as const,
      () => 'early' as const,
    );
    const settled = response.then(
      () => hedgeDelay.abort(),
      () => hedgeDelay.abort(),
    );
    if ((await Promise.race([late, settled])) !== 'late' || exchange.cancelled) return response;
    const [second] = this.#preferred(
      this.instances.filter((instance) => !tried.includes(instance)),
      exchange,
    );
    if (second === undefined || !this.#budget.withdraw(this.#ports.clock.monotonicMs())) return response;
    this.counts.hedges++;
    const winner = await firstSuccess([response, second.send(exchange)]);
    exchange.cancelOthers(winner);
    return winner;
  }

  /** Full jitter, so that requests that failed together are not retried together. */
  async #backOff({ tried, options }: Exchange): Promise<void> {
    const { clock, random } = this.#ports;
    const longest =
      2 * backoffMs({ firstMs: this.#retry.backoffMs, maxMs: Number.POSITIVE_INFINITY }, tried.length - 1);
    const left = options.deadlineMs - clock.monotonicMs();
    await delay(Math.min(left, longest * random.float()));
  }

  /**
   * Returns the instance for the next attempt: the better of two random candidates by load and latency ("the power of
   * two choices"). If weights differ, only they decide. A sticky request gets its own instance, however busy.
   */
  #pick(exchange: Exchange): UpstreamInstance {
    const own = this.#stickyInstance(exchange);
    if (own?.hasCapacity === false) throw overloaded();
    if (own !== undefined) return own;
    const untried = this.#candidates(exchange);
    const candidates = untried.length > 0 ? untried : this.#preferred(this.instances, exchange);
    const [only] = candidates;
    if (only !== undefined && candidates.length === 1) return only;
    const byWeight = chooseByWeight(candidates, this.#rankOf, this.#ports.random);
    if (byWeight !== undefined) return byWeight;
    const [first, second] = [this.#randomOf(candidates), this.#randomOf(candidates)];
    if (first !== undefined && second !== undefined) return second.cost < first.cost ? second : first;
    for (const instance of this.instances) instance.countRefusal();
    throw this.#unavailableError();
  }

  /** Returns the instance to which the request is tied, among those that have not failed. */
  #stickyInstance({ options: { affinity } }: Exchange): UpstreamInstance | undefined {
    if (affinity === undefined) return undefined;
    // Unlike balancing, this ignores checks only if all fail: otherwise a second failure would send clients back to the
    // first.
    const reachable = this.instances.filter(({ host, isBroken }) => !host.away && !isBroken);
    const healthy = reachable.filter((instance) => instance.healthy && !instance.ejected);
    return instanceFor(affinity, healthy.length > 0 ? healthy : reachable, this.#rankOf);
  }

  /** Returns the error for a request that no instance accepts. */
  #unavailableError(): GrapevineError {
    if (this.instances.length === 0) return noInstances(this.name);
    return this.instances.some(({ state }) => state === 'closed') ? overloaded() : breakerOpen(this.#breakerResetMs);
  }

  #randomOf(instances: readonly UpstreamInstance[]): UpstreamInstance | undefined {
    return instances[instances.length === 1 ? 0 : this.#ports.random.below(instances.length)];
  }

  readonly #rankOf = (instance: UpstreamInstance): Rank => this.#ranks.get(instance) ?? unranked;

  /**
   * Returns the untried instances: healthy ones first, then ejected ones. After a failed attempt it also returns those
   * with open breakers, because they may have recovered and the client would otherwise get an error. A sticky request
   * has only its own instance.
   */
  #candidates(exchange: Exchange): readonly UpstreamInstance[] {
    const { tried } = exchange;
    const own = this.#stickyInstance(exchange);
    if (own !== undefined) return tried.includes(own) ? [] : [own];
    const untried = this.instances.filter((instance) => !tried.includes(instance));
    const preferred = this.#preferred(untried, exchange);
    if (preferred.length > 0) return preferred;
    const ejected = untried.filter((instance) => instance.acceptsRequests);
    return ejected.length > 0 || tried.length === 0 ? ejected : untried.filter((instance) => instance.hasCapacity);
  }

  /** Returns the instances that accept requests and look healthy, from the lowest priority that has any. */
  #preferred(instances: readonly UpstreamInstance[], { options: { route } }: Exchange): readonly UpstreamInstance[] {
    const accepting = instances.filter((instance) => instance.acceptsRequests);
    if (this.instances.length === 1) return accepting;
    const levels = this.#levels;
    const availableLevels =
      levels.length === 1 ? [] : levels.filter((level) => level.some((one) => looksHealthy(one, route)));
    for (const level of [...availableLevels, ...levels]) {
      const usable = healthyOrAll(level, route);
      const preferred = accepting.filter((instance) => usable.includes(instance));
      if (preferred.length > 0) return preferred;
    }
    return [];
  }
}

function looksHealthy(instance: UpstreamInstance, route: string): boolean {
  return instance.healthy && !instance.isFailing(route) && !instance.host.doubtful;
}

/**
 * Returns the healthy instances of one priority, or all reachable ones if too many look unhealthy. Among these, it
 * avoids those whose host is being tested, which also happens for every quiet long poll.
 */
function healthyOrAll(level: readonly UpstreamInstance[], route: string): readonly UpstreamInstance[] {
  const reachable = level.filter(({ host }) => !host.away);
  const healthy = reachable.filter((instance) => instance.healthy && !instance.ejected);
  const fewest = reachable.length * maxUnhealthyShare;
  const working = healthy.filter((instance) => !instance.isFailing(route));
  // A caller who makes a route fail everywhere must not send it back to unhealthy instances.
  const usable = working.length >= fewest ? working : healthy.length >= fewest ? healthy : reachable;
  return usable.every(({ host }) => host.doubtful) ? usable : usable.filter(({ host }) => !host.doubtful);
}

/** Returns the error for a request while a breaker is open. Clients may retry when it closes. */
function breakerOpen(resetMs: number): RequestNotSent {
  const message = 'The service behind the gateway keeps failing. The gateway will try it again later.';
  return new RequestNotSent('other-instance', 'UNAVAILABLE', message, {
    retryAfterSeconds: Math.ceil(resetMs / 1_000),
  });
}

/** Returns the error for a request while too many are open. */
function overloaded(): RequestNotSent {
  const message = 'Too many requests are open at the service behind the gateway.';
  return new RequestNotSent('other-instance', 'OVERLOADED', message, { retryAfterSeconds: 1 });
}

/** Returns the error for a request when no instance was found. */
function noInstances(name: string): RequestNotSent {
  return new RequestNotSent('other-instance', 'UNAVAILABLE', `No instance of the service ${name} was found.`, {
    retryAfterSeconds: 1,
  });
}

/** Returns the first response that is not a server error, or else the last one. */
async function firstSuccess(responses: readonly Promise<UpstreamResponse>[]): Promise<UpstreamResponse> {
  const successes = responses.map(async (response) => {
    const { status } = await response;
    if (status >= 500) throw new Error('a server error');
    return response;
  });
  try {
    return await Promise.any(successes);
  } catch {
    return responses[responses.length - 1] ?? Promise.reject(new Error('nothing to wait for'));
  }
}
