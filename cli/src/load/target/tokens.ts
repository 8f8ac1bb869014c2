import { matchesTopic } from '@grapevine/shared/contracts/messages/topic-pattern.ts';
import { parseScope } from '@grapevine/shared/contracts/scopes.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { decodeJwt, type JWTPayload } from 'jose';
import { secretsDir } from '../../supervisor/plan.ts';
import { signToken } from '../../tokens/sign-token.ts';
import { readTokenKey } from '../../tokens/token-keys.ts';

/** Time that a signed token lasts beyond the load, in seconds: enough for a slow start and for the checks. */
const spareSeconds = 6 * 3_600;

/** The claims of a JWT, unverified; none for another credential, such as an API key. */
function claimsOf(token: string): JWTPayload {
  try {
    return decodeJwt(token);
  } catch {
    return {};
  }
}

/** Seconds until the first of the tokens expires; infinite if none says when. */
export function secondsLeft(tokens: readonly string[], nowMs: number): number {
  const ends = tokens.map((token) => claimsOf(token).exp).filter((exp) => typeof exp === 'number');
  return Math.min(...ends) - nowMs / 1_000;
}

/**
 * Returns a prefix, such as `rooms/`, below which all tokens may publish to the topics `below` and read them. The
 * prefix is empty if the tokens need no prefix, or if no prefix suits all tokens.
 */
export function allowedBase(tokens: readonly string[], below: string): string {
  const grantsOfTokens = tokens.map((token) => {
    // These are the claims that the gateway reads by default. Each can be a text or a list.
    const { scope, scp } = claimsOf(token);
    const texts = [scope, scp].flat().flatMap((value) => (typeof value === 'string' ? value.split(' ') : []));
    return texts.flatMap((text) => parseScope(text) ?? []);
  });
  const suits = (base: string): boolean =>
    grantsOfTokens.every((grants) => {
      const scopes = grants.filter(({ pattern }) => matchesTopic(pattern, `${base}${below}`)).map(({ scope }) => scope);
      return (
        scopes.includes('messages:read') && (scopes.includes('messages:post') || scopes.includes('messages:write'))
      );
    });
  const prefixes = grantsOfTokens.flat().flatMap(({ pattern }) => /^(.+)\*$/.exec(pattern)?.[1] ?? []);
  return ['', ...new Set(prefixes)].find(suits) ?? '';
}

export interface UserSigning {
  /** The directory of a cluster on this machine. */
  readonly dataDir: string;
  /** A token of that cluster, which shows the issuer and audience that the cluster expects. */
  readonly example: string;
  /** The topics that the users may read and post to. */
  readonly patterns: readonly string[];
  /** How long the load runs. The tokens are valid a little longer. */
  readonly seconds: number;
}

/** Signs tokens of end users. Each user may also read a personal topic, so that no two users have the same scopes. */
export async function signUsers(
  count: number,
  { dataDir, example, patterns, seconds }: UserSigning,
): Promise<string[]> {
  const key = await readTokenKey(secretsDir(dataDir), 'EdDSA');
  const { iss: issuer = '', aud: audience = '' } = claimsOf(example);
  const shared = patterns.flatMap((pattern) => [`messages:read:${pattern}`, `messages:post:${pattern}`]);
  const sign = (user: number): Promise<string> => {
    const scopes = [...shared, `messages:read:load/inbox/${user}`];
    const claims = { subject: `load-user-${user}`, scopes, ttlSeconds: seconds + spareSeconds, issuer, audience };
    return signToken(claims, 'EdDSA', key, systemClock, systemRandom);
  };
  return Promise.all(Array.from({ length: count }, (_, user) => sign(user)));
}
