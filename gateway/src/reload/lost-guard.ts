/** Compares who may send a request before and after a reload. Rates and other limits do not count. */
import { refuses } from '@grapevine/shared/config/gateway/all-routes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { GuardRefusal } from '@grapevine/shared/routes/judge.ts';
import type { Route } from '@grapevine/shared/routes/route.ts';
import type { Match } from '@grapevine/shared/routes/route-table.ts';
import type { Check } from '@grapevine/shared/routes/verdict.ts';

/** What a request has to pass. If the request is refused for every caller, `checks` has only the refusing route. */
export interface Access {
  readonly isRefused: boolean;
  readonly checks: readonly Check[];
}

/** Returns undefined if no route accepts the request. */
export function accessOf(judge: () => Match): Access | undefined {
  try {
    const match = judge();
    return 'route' in match ? { isRefused: refuses(match.route.config), checks: match.checks } : undefined;
  } catch (error) {
    if (error instanceof GuardRefusal) return { isRefused: true, checks: [error.check] };
    if (error instanceof GrapevineError) return undefined;
    throw error;
  }
}

/** Returns a route whose rules kept out a caller that may get in `now`. */
export function lostGuard(before: Access, now: Access): Route | undefined {
  return before.checks.find((check) => before.isRefused || !isKept(check, now.checks))?.route;
}

function isKept(before: Check, now: readonly Check[]): boolean {
  return [keepsCaller, keepsScopes, keepsForwardAuth, keepsAddresses].every((keeps) =>
    now.some((check) => keeps(before, check)),
  );
}

function keepsCaller(before: Check, now: Check): boolean {
  return !before.route.needsCaller || now.route.needsCaller;
}

/** One scope of a list is enough, so a longer list admits more callers. */
function keepsScopes(before: Check, now: Check): boolean {
  const [earlier, later] = [before.route.scopesFor(before.method), now.route.scopesFor(now.method)];
  return earlier.length === 0 || (later.length > 0 && isSubset(later, earlier));
}

function keepsForwardAuth(before: Check, now: Check): boolean {
  const [earlier, later] = [before.route.config.forwardAuth, now.route.config.forwardAuth];
  return earlier === undefined || (earlier.upstream === later?.upstream && earlier.path === later.path);
}

/** Networks are compared as they are written, so a narrower network is treated as a new network. */
function keepsAddresses(before: Check, now: Check): boolean {
  const earlier = before.route.config.ipAccess;
  if (earlier === undefined) return true;
  const { allow = [], deny = [] } = now.route.config.ipAccess ?? {};
  const keepsAllow = earlier.allow.length === 0 || (allow.length > 0 && isSubset(allow, earlier.allow));
  return keepsAllow && isSubset(earlier.deny, deny);
}

function isSubset(part: readonly string[], whole: readonly string[]): boolean {
  return part.every((one) => whole.includes(one));
}
