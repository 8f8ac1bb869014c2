import { scopes as builtInScopes } from '@grapevine/shared/contracts/scopes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { hasScope } from '@grapevine/shared/identity/identity.ts';
import type { Caller } from '../../request/caller.ts';
import type { RequestContext, Step } from '../../request/request-context.ts';

/** Requires one scope of each list in the verdict. */
export function authorize(): Step {
  return ({ context }, _response, next) => {
    const { verdict } = context;
    if (verdict === undefined) throw new Error('the request has no route');
    if (context.isPreflight) return next();
    for (const scopes of verdict.scopes) requireOneOf(scopes, context);
    next();
  };
}

function requireOneOf(scopes: readonly string[], context: RequestContext): void {
  const [scope] = scopes;
  if (scope === undefined) return;
  const { identity } = context;
  if (identity === undefined) {
    throw new GrapevineError('UNAUTHENTICATED', 'Send a token in the header Authorization: Bearer <token>.');
  }
  if (scopes.some((one) => holds(identity, one))) return;
  context.setResponseHeader('www-authenticate', challenge(scope));
  const found = [...identity.scopes, ...(identity.ownScopes ?? [])].join(' ') || 'none';
  throw new GrapevineError('FORBIDDEN', `This requires the scope ${scopes.join(' or ')}; found: ${found}.`);
}

function holds(caller: Caller, scope: string): boolean {
  const builtIn = builtInScopes.find((one) => one === scope);
  return builtIn === undefined ? caller.ownScopes?.includes(scope) === true : hasScope(caller, builtIn);
}

/** RFC 6750 section 3.1. */
function challenge(scope: string): string {
  return `Bearer realm="grapevine", error="insufficient_scope", scope="${scope}"`;
}
