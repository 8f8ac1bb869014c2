import type { Caller } from '../auth/caller.ts';
import { claimAt } from '../auth/claims.ts';

/** What a header cannot contain, what parsers trim, the separator of lists, and the escape character itself. */
const unsafe = /[^\x21-\x7e]|[,%]/gu;

/**
 * Returns headers with claims of the caller, as alternating names and values. `claimsByHeader` names them; `sub` is the
 * principal, because the claim itself is unique only within one issuer. Values are percent-encoded, and the members of
 * a list are separated by commas.
 */
export function claimHeaders(claimsByHeader: Readonly<Record<string, string>>, caller: Caller): string[] {
  return Object.entries(claimsByHeader).flatMap(([header, claim]) => {
    const value = claim === 'sub' ? caller.subject : claimAt(caller.claims, claim);
    return value === undefined || value === null ? [] : [header, [value].flat().map(encode).join(',')];
  });
}

function encode(value: unknown): string {
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  return text.toWellFormed().replace(unsafe, encodeURIComponent);
}
