import { builtInBffs } from '@grapevine/shared/config/gateway/all-upstreams.ts';
import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { isEndUser } from '@grapevine/shared/end-users/end-user.ts';
import type { LimitedPrincipals } from '@grapevine/shared/end-users/limited-principals.ts';
import type { Route } from '@grapevine/shared/routes/route.ts';
import { keyIn } from '../../request/cell.ts';
import type { RequestContext, Step } from '../../request/request-context.ts';
import { rateKeyOf } from '../address-key.ts';
import type { AddressRates } from '../address-rates.ts';
import type { ApiKeyRates } from '../api-key-rates.ts';
import { announcedBytes } from '../body-size.ts';
import type { KeyedRateLimiter } from '../rate-limiter.ts';

/**
 * Bytes from an end user to a BFF that are charged as one more request. Forwarding and reading that many bytes takes
 * about as long as a request, even if the BFF then refuses the request.
 */
const bytesPerRequest = 16 * 1024;

/**
 * Runs after authentication. Limits each principal across all its addresses, or each API key that has its own rate. The
 * cost that the upstream reports is charged to the same limit, as one request per `costPerRequest`.
 */
export function limitPrincipal(
  principal: KeyedRateLimiter,
  apiKeys: ApiKeyRates,
  { standalone, rateLimit: { costPerRequest } }: GatewayConfig,
  limited: LimitedPrincipals,
): Step {
  const limiterOf = ({ apiKey }: RequestContext): KeyedRateLimiter =>
    apiKey?.rate === undefined ? principal : apiKeys.limiterOf(apiKey.rate);
  const keyOf = ({ identity, apiKey, cell }: RequestContext): string =>
    keyIn(cell, (apiKey?.rate === undefined ? identity?.subject : apiKey.id) ?? '');
  // One function for all requests: with one closure per request, garbage collection took a third of the time of a cache
  // hit.
  const chargeCost = async (context: RequestContext, cost: number): Promise<void> => {
    const more = Math.ceil(cost / costPerRequest) - 1;
    if (more <= 0) return;
    const limiter = limiterOf(context);
    limiter.announce(await limiter.chargeMore(keyOf(context), more), context);
  };
  const onRefused = ({ identity, apiKey, cell }: RequestContext): void => {
    const limit = apiKey?.rate === undefined ? 'gateway.rateLimit.principal' : 'rate of the API key';
    limited.add(identity?.subject ?? '', limit, cell?.name);
  };
  const admit = (context: RequestContext): void | Promise<void> => {
    const whose = context.apiKey?.rate === undefined ? 'this principal' : 'this API key';
    return limiterOf(context).admit(keyOf(context), context, { whose, onRefused });
  };
  const admitAs = async (requests: number, context: RequestContext): Promise<void> => {
    await admit(context);
    await chargeCost(context, requests * costPerRequest);
  };
  const chargeBytes = (context: RequestContext, bytes: number): Promise<void> | undefined => {
    const requests = Math.floor((context.unchargedBytes + bytes) / bytesPerRequest);
    context.unchargedBytes = (context.unchargedBytes + bytes) % bytesPerRequest;
    return requests === 0 ? undefined : admitAs(requests, context);
  };
  return (request, _response, next) => {
    const { context } = request;
    if (context.identity === undefined) return next();
    context.chargeCost = chargeCost;
    const isForBff = !standalone && builtInBffs.includes(context.route?.upstream ?? '');
    const paysForBytes = isForBff && isEndUser(context.identity);
    const bytes = paysForBytes ? announcedBytes(request) : 0;
    if (paysForBytes && bytes === 0) context.chargeBytes = chargeBytes;
    const more = Math.floor(bytes / bytesPerRequest);
    return after(more === 0 ? admit(context) : admitAs(1 + more, context), context, next);
  };
}

/**
 * Wraps `step`, which must be synchronous, so that each request that `step` refuses is charged to `limit` before the
 * refusal is sent.
 */
export function chargeRefusals(step: Step, limit: Step): Step {
  return (request, response, next) => {
    try {
      return step(request, response, next);
    } catch (refusal) {
      return limit(request, response, () => {
        throw refusal;
      });
    }
  };
}

/**
 * Applies the `rate` of routes, per principal, or per address on public routes. Returns undefined if no route has a
 * rate.
 */
export function limitRoute(limiters: ReadonlyMap<Route, KeyedRateLimiter>): Step | undefined {
  if (limiters.size === 0) return undefined;
  const admit = (route: Route | undefined, context: RequestContext): void | Promise<void> => {
    const { identity, address, cell } = context;
    const limiter = route && limiters.get(route);
    if (limiter === undefined) return;
    const key = identity === undefined || route?.isPublic ? rateKeyOf(address) : keyIn(cell, identity.subject);
    return limiter.admit(key, context, { whose: 'this caller on this route' });
  };
  const admitAll = async (routes: readonly Route[], context: RequestContext): Promise<void> => {
    for (const route of routes) await admit(route, context);
  };
  return ({ context }, _response, next) => {
    const routes = context.verdict?.rate ?? [];
    return after(routes.length > 1 ? admitAll(routes, context) : admit(routes[0], context), context, next);
  };
}

/**
 * Runs last, so that requests which another limit refuses cost the other callers at the address nothing. The address of
 * a service that acts for its callers is not counted: the callers' requests to that service were already counted at
 * their own addresses.
 */
export function limitAddress(rates: AddressRates): Step {
  return ({ context }, _response, next) => {
    if (context.credential !== undefined && 'returned' in context.credential) return next();
    return after(rates.admit(context.identity === undefined ? 'anonymous' : 'verified', context), context, next);
  };
}

/**
 * Calls `next` after the admission, unless the request has finished meanwhile. Runs synchronously if the admission is
 * not a promise.
 */
function after(admission: void | Promise<void>, context: RequestContext, next: () => void): void | Promise<void> {
  if (admission instanceof Promise) return admission.then(() => after(undefined, context, next));
  if (!context.finished) next();
}
