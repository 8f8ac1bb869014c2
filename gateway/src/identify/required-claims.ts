import type { RequiredClaims } from '@grapevine/shared/config/claims-schema.ts';
import type { Claims } from '../request/caller.ts';
import { claimAt } from './claims.ts';

const anyValue = '*';

/**
 * Returns the name of a claim that lacks its required value. Of a list, one member must have it. Values are compared as
 * text, because some providers send `"true"` for `true`.
 */
export function unmetClaim(claims: Claims, required: RequiredClaims): string | undefined {
  return Object.entries(required).find(([name, values]) => {
    const allowed = [values].flat().map(String);
    const found = [claimAt(claims, name)].flat().filter((one) => ['string', 'number', 'boolean'].includes(typeof one));
    return !found.some((one) =>
      allowed.includes(anyValue) ? one !== '' : allowed.includes(String(one).normalize('NFC')),
    );
  })?.[0];
}
