import type { ConfigProblem } from '@grapevine/shared/config/load.ts';
import { type Issuer, qualified } from '../identify/tokens/issuers.ts';
import { isSet, missing, type WrittenConfig } from './lost-options.ts';

/** By `iss`. */
type Issuers = ReadonlyMap<string, Issuer>;

/**
 * Returns why `next` cannot follow `known`: every issuer since the start, with its latest rules. Revocations, bans and
 * authors name principals, so users would escape them under another name. Removing an issuer for one reload is no way
 * around this, nor around its required claims.
 */
export function changedIssuers(known: Issuers, next: Issuers, { options }: WrittenConfig): readonly ConfigProblem[] {
  return [...next].flatMap(([iss, issuer]) => {
    const before = known.get(iss);
    if (before === undefined) return [];
    const place = issuer.name === undefined ? 'gateway.auth' : `gateway.auth.issuers.${issuer.name}`;
    if (before.name !== issuer.name || before.claims.subject !== issuer.claims.subject) {
      const message = `the principals of ${iss} would change from ${principalsOf(before)} to ${principalsOf(issuer)}, which lifts their bans and revocations. If you want that, restart the gateway`;
      return [{ place, message }];
    }
    const required = `${place}.claims.require`;
    return Object.keys(before.claims.require).length > 0 && !isSet(options, required) ? [missing(required)] : [];
  });
}

function principalsOf(issuer: Issuer): string {
  return qualified(`{${issuer.claims.subject}}`, issuer);
}
