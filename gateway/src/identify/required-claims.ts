import type { RequiredClaims } from '@grapevine/shared/config/gateway/claims-schema.ts';
import type { Claims } from '../request/caller.ts';
import { claimAt, textOf } from './claims.ts';

const anyValue = '*';

/**
 * Returns the name of a claim that does not have its required value. If the claim is a list, one member must have the
 * value. Values are compared as text, because some providers send `"true"` for `true`.
 */
export function unmetClaim(claims: Claims, required: RequiredClaims): string | undefined {
  return Object.entries(required).find(([name, values]) => {
    const allowed = [values].flat().map(String);
    const found = [claimAt(claims, name)].flat().filter((one) => ['string', 'number', 'boolean'].includes(typeof one));
    if (allowed.includes(anyValue)) return found.every((one) => one === '');
    return !found.map(textOf).some((text) => text !== undefined && allowed.includes(text));
  })?.[0];
}
