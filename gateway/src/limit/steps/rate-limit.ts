import type { LimitedPrincipals } from '@grapevine/shared/shares/limited-principals.ts';
import { keyIn } from '../../request/cell.ts';
import type { RequestContext, Step } from '../../request/request-context.ts';
import type { Route } from '../../routes/route.ts';
import { rateKeyOf } from '../address-key.ts';
import type { ApiKeyRates } from '../api-key-rates.ts';
import type { KeyedRateLimiter, RateVerdict } from '../rate-limiter.ts';

/** Runs before authentication, so that guessing tokens is limited too and needs no signature checks. */
export function limitAddress(limiter: KeyedRateLimiter): Step {
  return ({ context }, _response, next) =>
    chargeThen(limiter, rateKeyOf(context.address), 'this address', context, next);
}

export interface PrincipalRates {
  readonly principal: KeyedRateLimiter;
  readonly apiKeys: ApiKeyRates;
  /** Highest cost of an operation that counts as one request. */
  readonly costPerRequest: number;
  readonly limited: LimitedPrincipals;
}

/**
 * Runs after authorization. It limits each principal, wherever it calls from, or each API key that has its own rate.
 * The cost that the upstream reports is charged to the same limit.
 */
export function limitPrincipal({ principal, apiKeys, costPerRequest, limited }: PrincipalRates): Step {
  const limiterOf = ({ apiKey }: RequestContext): KeyedRateLimiter =>
    apiKey?.rate === undefined ? principal : apiKeys.limiterOf(apiKey.rate);
  const keyOf = ({ identity, apiKey, cell }: RequestContext): string =>
    keyIn(cell, (apiKey?.rate === undefined ? identity?.subject : apiKey.id) ?? '');
  // One function for all requests: with one for each, garbage collection took a third of the time of a cache hit.
  const chargeCost = async (context: RequestContext, cost: number): Promise<void> => {
    const more = Math.ceil(cost / costPerRequest) - 1;
    if (more <= 0) return;
    const limiter = limiterOf(context);
    setRateHeaders(context, limiter, await limiter.chargeMore(keyOf(context), more));
  };
  const onRefused = ({ identity, apiKey, cell }: RequestContext): void => {
    const limit = apiKey?.rate === undefined ? 'gateway.rateLimit.principal' : 'rate of the API key';
    limited.add(identity?.subject ?? '', limit, cell?.name);
  };
  return ({ context }, _response, next) => {
    if (context.identity === undefined) return next();
    context.chargeCost = chargeCost;
    const whose = context.apiKey?.rate === undefined ? 'this principal' : 'this API key';
    return chargeThen(limiterOf(context), keyOf(context), whose, context, next, onRefused);
  };
}

/**
 * Runs after both. Routes with their own rate limit each principal, or each address on public routes. Returns undefined
 * if there are none.
 */
export function limitRoute(limiters: ReadonlyMap<Route, KeyedRateLimiter>): Step | undefined {
  if (limiters.size === 0) return undefined;
  return ({ context }, _response, next) => {
    const { route, identity, address, cell } = context;
    const limiter = route === undefined ? undefined : limiters.get(route);
    if (limiter === undefined) return next();
    const key = identity === undefined ? rateKeyOf(address) : keyIn(cell, identity.subject);
    return chargeThen(limiter, key, 'this caller on this route', context, next);
  };
}

/** Synchronous if the limiter is. */
function chargeThen(
  limiter: KeyedRateLimiter,
  key: string,
  whose: string,
  context: RequestContext,
  next: () => void,
  onRefused?: (context: RequestContext) => void,
): void | Promise<void> {
  const settle = (verdict: RateVerdict): void => {
    setRateHeaders(context, limiter, verdict);
    if (!verdict.allowed) {
      onRefused?.(context);
      throw limiter.refusal(whose, verdict);
    }
    if (!context.finished) next();
  };
  const verdict = limiter.charge(key);
  return verdict instanceof Promise ? verdict.then(settle) : settle(verdict);
}

/** draft-ietf-httpapi-ratelimit-headers. Later limits are narrower and replace earlier ones. */
function setRateHeaders(context: RequestContext, limiter: KeyedRateLimiter, verdict: RateVerdict): void {
  context.setResponseHeader('ratelimit-policy', limiter.policy);
  context.setResponseHeader('ratelimit', `"${limiter.name}";r=${verdict.remaining};t=${verdict.resetSeconds}`);
}
