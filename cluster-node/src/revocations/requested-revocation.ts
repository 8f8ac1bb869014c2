import { latestMs, type Revocation, type RevokeRequest } from '@grapevine/shared/contracts/edge/revocation.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { tokenDigest } from '@grapevine/shared/identity/token-digest.ts';
import { z } from 'zod';

/**
 * How long a revocation lasts if the caller does not say when the tokens expire. If this time were too short, the
 * tokens would become valid again.
 */
const defaultLifetimeMs = 365 * 24 * 3_600_000;
/**
 * How far an issuer's clock may be ahead. A revocation cannot be undone, so a later time by mistake would lock the
 * principal out.
 */
const maxAheadMs = 5 * 60_000;

const claimsSchema = z.object({ exp: z.number() });

/** Returns the revocation that a request asks for. Throws `INVALID_ARGUMENT`. */
export function requestedRevocation(request: RevokeRequest, nowMs: number): Revocation {
  const { subject, token, tokenId, sessionId, issuedUntilMs = nowMs, expiresMs = nowMs + defaultLifetimeMs } = request;
  const [id, ...others] = [subject, token, tokenId, sessionId].filter((one) => one !== undefined);
  if (id === undefined || others.length > 0) throw invalid('Expected exactly one of subject, token and tokenId.');
  if (subject === undefined && request.issuedUntilMs !== undefined) {
    throw invalid('Expected issuedUntil only with a subject.');
  }
  if (token !== undefined) {
    if (request.expiresMs !== undefined) throw invalid('Expected no expiresAt with a token, which has its own.');
    return { kind: 'token', id: tokenDigest(token), expiresMs: expiryOf(token) };
  }
  // A gateway whose clock is behind may still accept the session.
  if (sessionId !== undefined) return { kind: 'session', id, expiresMs };
  if (expiresMs <= nowMs) throw invalid(`Expected expiresAt in the future, found ${isoOf(expiresMs)}.`);
  if (tokenId !== undefined) return { kind: 'token', id, expiresMs };
  const isBan = issuedUntilMs === request.expiresMs;
  if (issuedUntilMs > nowMs + maxAheadMs && !isBan) {
    throw invalid(
      `Expected issuedUntil at most 5 minutes ahead, found ${isoOf(issuedUntilMs)}. For a ban, set expiresAt to the same time.`,
    );
  }
  return { kind: 'principal', id, issuedUntilMs, expiresMs };
}

/** The signature needs no check: revoking a forged token harms no other token. */
function expiryOf(token: string): number {
  const payload = /^[\w-]+\.([\w-]+)\.[\w-]+=*$/.exec(token)?.[1] ?? '';
  try {
    const { exp } = claimsSchema.parse(JSON.parse(Buffer.from(payload, 'base64url').toString()));
    return Math.max(0, Math.min(latestMs, Math.ceil(exp * 1_000)));
  } catch {
    throw invalid('Expected token to be a JWT with the claim exp. To revoke an API key, remove it from its file.');
  }
}

function isoOf(ms: number): string {
  return new Date(ms).toISOString();
}

function invalid(message: string): GrapevineError {
  return new GrapevineError('INVALID_ARGUMENT', message);
}
