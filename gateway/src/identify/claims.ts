import type { ClaimsConfig } from '@grapevine/shared/config/gateway/claims-schema.ts';
import {
  distinctScopes,
  type GrantedScope,
  isGrantedScope,
  maxScopesLength,
} from '@grapevine/shared/contracts/scopes.ts';
import { isOwnScope } from '@grapevine/shared/identity/own-scopes.ts';
import { fillScopeTemplate } from '@grapevine/shared/identity/scope-template.ts';
import type { Caller, Claims } from '../request/caller.ts';
import { normalClaim } from './normal-claim.ts';
import { invalidToken } from './tokens/invalid-token.ts';
import { type Issuer, qualified, reservedSubjectReason } from './tokens/issuers.ts';

/** Longest subject. The subject is sent in identity headers and becomes the author of messages. */
const maxSubjectLength = 256;

/**
 * Returns the caller that the verified `claims` of `issuer` describe. Throws `UNAUTHENTICATED` saying what is wrong
 * with the claims.
 */
export function callerOf(claims: Claims, issuer: Issuer, cell?: string): Caller {
  const subject = principalOf(claims, issuer);
  const scopes = scopesIn(claims, issuer.claims, subject);
  const { length } = scopes.join(' ');
  if (length > maxScopesLength)
    throw invalidToken(`its scopes have ${length} characters, expected at most ${maxScopesLength}`);
  return { subject, scopes, ownScopes: ownScopesIn(claims, issuer.claims), claims, ...(cell && { cell }) };
}

/**
 * Returns the id under which a token can be revoked, if the token has an id. Throws `UNAUTHENTICATED` for an invalid
 * id.
 */
export function tokenIdOf({ jti }: Claims, issuer: Issuer): string | undefined {
  if (jti === undefined) return undefined;
  if (typeof jti !== 'string') throw invalidToken('its jti must be a string');
  return qualified(normalClaim(jti), issuer);
}

function principalOf(claims: Claims, issuer: Issuer): string {
  const subject = subjectIn(claims, issuer.claims);
  const longest = maxSubjectLength - qualified('', issuer).length;
  if (subject === undefined || subject.length > longest)
    throw invalidToken(`its claim ${issuer.claims.subject} must be a string of 1 to ${longest} characters without NUL`);
  const reason = reservedSubjectReason(subject, issuer.reservedNames);
  if (reason !== undefined) throw invalidToken(reason);
  return qualified(subject, issuer);
}

/** Returns the subject named by `claims`, normalized for comparison (NFC); undefined when there is none. */
export function subjectIn(claims: Claims, { subject }: ClaimsConfig): string | undefined {
  const value = claimAt(claims, subject);
  // Nodes join an author and an idempotency key with NUL, so with NUL in a subject, two principals could share a key.
  if (typeof value !== 'string' || value.includes('\0')) return undefined;
  const normal = normalClaim(value);
  return normal !== '' && normal.length <= maxSubjectLength ? normal : undefined;
}

/**
 * Returns the scopes that `claims` grant. A value grants nothing unless it is a scope of Grapevine, or the
 * configuration maps it to scopes. In a template, `{sub}` stands for `principal` rather than for the claim `sub`,
 * because two issuers may give that claim the same value.
 */
export function scopesIn(
  claims: Claims,
  config: ClaimsConfig,
  principal = subjectIn(claims, config),
): readonly GrantedScope[] {
  const listed = listedIn(claims, config).filter(isGrantedScope);
  const valueFor = (name: string): unknown => (name === 'sub' ? principal : claimAt(claims, name));
  try {
    const granted = grantsFor(claims, config)
      .filter((grant) => !isOwnScope(grant))
      .flatMap((template) => fillScopeTemplate(template, valueFor));
    return distinctScopes([...listed, ...granted]);
  } catch (error) {
    throw error instanceof RangeError ? invalidToken(`the grant ${error.message}`) : error;
  }
}

function ownScopesIn(claims: Claims, config: ClaimsConfig): readonly string[] {
  return [...new Set([...listedIn(claims, config), ...grantsFor(claims, config)])].filter(isOwnScope).sort();
}

/** Returns the words in the claims that contain scopes. */
function listedIn(claims: Claims, { scopes }: ClaimsConfig): readonly string[] {
  return scopes.flatMap((name) => wordsIn(claimAt(claims, name)));
}

/** Returns the scopes and scope templates of the configuration that apply to `claims`. */
function grantsFor(claims: Claims, { everyone, grants, scopes, spaceSeparated }: ClaimsConfig): readonly string[] {
  const granted = new Set(everyone);
  for (const [name, scopesByValue] of Object.entries(grants)) {
    const value = claimAt(claims, name);
    // Only the claims in `scopes` and `spaceSeparated` are split into words. Any other text is one value: the group
    // "Former Admins" must not get the grant of "Admins".
    const words = scopes.includes(name) || spaceSeparated.includes(name) ? wordsIn(value) : [];
    for (const one of Array.isArray(value) ? value : new Set([value, ...words])) {
      const key = textOf(one);
      if (key === undefined || !Object.hasOwn(scopesByValue, key)) continue;
      for (const scope of scopesByValue[key] ?? []) granted.add(scope);
    }
  }
  return [...granted];
}

/**
 * Returns the value of a claim as text, as the configuration names it. Returns undefined for a number that JSON may
 * have rounded, because two different ids could then become equal.
 */
export function textOf(value: unknown): string | undefined {
  if (typeof value === 'string') return normalClaim(value);
  const isExact = typeof value === 'number' && Math.abs(value) <= Number.MAX_SAFE_INTEGER;
  return isExact || typeof value === 'boolean' ? String(value) : undefined;
}

/** Words separated by spaces (RFC 8693 section 4.2), or a list of words, which some issuers use. */
function wordsIn(value: unknown): readonly string[] {
  if (typeof value === 'string') return value.split(' ');
  return Array.isArray(value) ? value.filter((one) => typeof one === 'string') : [];
}

/**
 * Returns the claim called `name`, or the member at that path. Names may contain dots themselves
 * (`https://example.com/roles`): the whole name is tried first, then at each level the shortest name that exists.
 */
export function claimAt(claims: unknown, name: string): unknown {
  if (typeof claims !== 'object' || claims === null || Array.isArray(claims)) return undefined;
  const members = claims as Claims;
  if (Object.hasOwn(members, name)) return members[name];
  for (let dot = name.indexOf('.'); dot !== -1; dot = name.indexOf('.', dot + 1)) {
    const first = name.slice(0, dot);
    if (!Object.hasOwn(members, first)) continue;
    const found = claimAt(members[first], name.slice(dot + 1));
    if (found !== undefined) return found;
  }
  return undefined;
}
