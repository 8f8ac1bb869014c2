import { createHmac, timingSafeEqual } from 'node:crypto';
import { LRUCache } from 'lru-cache';
import { type GrantedScope, isTopicScope, type Scope } from '../contracts/scopes.ts';
import { fromBase64Url, toBase64Url } from '../encoding/base64url.ts';
import { GrapevineError } from '../errors/grapevine-error.ts';
import type { Clock } from '../ports/clock.ts';
import type { IdentityKeys } from './identity-keys.ts';
import { decodePayload } from './identity-payload.ts';
import { topicAccess } from './topic-access.ts';

/**
 * The receivers of identity headers. A header that was signed for one kind of receiver is rejected by the other kind.
 */
export type Audience = 'bff' | 'node';

/** The caller, as authenticated by the gateway. */
export interface Identity {
  /** The principal, which becomes the author of messages that it publishes. */
  readonly subject: string;
  readonly scopes: readonly GrantedScope[];
  /**
   * Set by `readerOf`, whose scopes do not show whether the principal is an end user. This field is never sent to
   * another process.
   */
  readonly isEndUser?: boolean;
}

/**
 * Milliseconds for which a header is valid: long enough for requests in a queue, short enough to make a leaked header
 * useless.
 */
const lifetimeMs = 30_000;
/**
 * Milliseconds for which a header is reused for the same caller, because signing costs as much as several steps of a
 * request. Two thirds of the header's lifetime are left for the request.
 */
const reuseMs = 10_000;
/**
 * Largest accepted difference between the clocks of two servers, in both directions. Without time synchronization,
 * clocks drift by a few seconds per week. With a higher value, a leaked header could be used for longer.
 */
const skewMs = 30_000;
/**
 * Longest accepted header: limits the work for forged headers. As JSON, the most scopes take about 9,100 bytes and the
 * longest subject 1,536. Base64 adds a third.
 */
const maxHeaderLength = 16_384;

interface SignedHeader {
  readonly header: string;
  readonly madeMs: number;
  readonly key: Uint8Array;
}

/** Signs identity headers: `v1.<payload>.<HMAC-SHA256 over "v1.<payload>">`, both parts in base64url. */
export class IdentitySigner {
  readonly #keys: IdentityKeys;
  readonly #audience: Audience;
  readonly #clock: Clock;
  readonly #signed = new WeakMap<Identity, SignedHeader>();

  constructor(keys: IdentityKeys, audience: Audience, clock: Clock) {
    this.#keys = keys;
    this.#audience = audience;
    this.#clock = clock;
  }

  /** Returns a header for the next hop that is at most ten seconds old. */
  sign(identity: Identity): string {
    const nowMs = this.#clock.wallMs();
    const { signing } = this.#keys;
    const known = this.#signed.get(identity);
    const ageMs = known === undefined ? Number.NaN : nowMs - known.madeMs;
    // The age is negative if the wall clock was set back; the next hop would then reject the header as being from the
    // future.
    if (known?.key === signing && ageMs >= 0 && ageMs < reuseMs) return known.header;
    const header = this.#make(identity, nowMs);
    this.#signed.set(identity, { header, madeMs: nowMs, key: signing });
    return header;
  }

  #make(identity: Identity, nowMs: number): string {
    const payload = { sub: identity.subject, scp: [...identity.scopes], aud: this.#audience, iat: nowMs };
    const text = `v1.${toBase64Url(new TextEncoder().encode(JSON.stringify(payload)))}`;
    return `${text}.${toBase64Url(macOf(this.#keys.signing, text))}`;
  }
}

interface VerifiedHeader {
  readonly identity: Identity;
  readonly madeMs: number;
  /** The key that signed the header. When this key is removed, the header becomes invalid too. */
  readonly key: Uint8Array;
}

/** Verified headers to cache, about 500 bytes each: enough for the callers of some busy seconds. */
const maxVerified = 2_000;

/** Why a signed header is rejected: the clocks or the key files of the two servers differ. */
export type Distrust = 'clock' | 'key';

const macBytes = 32;

/** Verifies identity headers. Requests with a rejected header get no data. */
export class IdentityVerifier {
  /** Headers rejected so far because of differences between servers. */
  readonly refusals: Record<Distrust, number> = { clock: 0, key: 0 };
  /** Called for each authentic header that is rejected because of its timestamp. */
  onOtherTime: (() => void) | undefined;
  readonly #keys: IdentityKeys;
  readonly #audience: Audience;
  readonly #clock: Clock;
  /** Headers that are already verified: callers reuse each header for some seconds. */
  readonly #verified = new LRUCache<string, VerifiedHeader>({ max: maxVerified });

  constructor(keys: IdentityKeys, audience: Audience, clock: Clock) {
    this.#keys = keys;
    this.#audience = audience;
    this.#clock = clock;
  }

  /**
   * Returns the identity in `header`. Throws `UNAUTHENTICATED` if the header is missing, malformed or for another kind
   * of service. If the clocks or keys of the two servers differ, BFFs throw `INTERNAL_AUTH_FAILED`, because their
   * errors reach end users, whose credentials are valid. Nodes are called only by servers and throw `UNAUTHENTICATED`
   * in this case too.
   */
  verify(header: string | undefined): Identity {
    if (header === undefined || header.length > maxHeaderLength) throw refused('no usable identity header');
    const cached = this.#verified.get(header);
    const isValid = cached !== undefined && this.#keys.verifying.includes(cached.key);
    const { identity, madeMs } = isValid ? cached : this.#read(header);
    const ageMs = this.#clock.wallMs() - madeMs;
    if (ageMs < -skewMs) {
      const found = `is ${seconds(-ageMs)} ahead of this server's; at most ${seconds(skewMs)} are accepted`;
      throw this.#distrust('clock', `the clock of the server that signed the request ${found}`);
    }
    if (ageMs > lifetimeMs + skewMs) {
      const found = `was signed ${seconds(ageMs)} ago by this server's clock; at most ${seconds(lifetimeMs + skewMs)} are accepted`;
      throw this.#distrust('clock', `the request ${found}, so the clocks of the two servers differ`);
    }
    return identity;
  }

  #read(header: string): VerifiedHeader {
    const [version, encoded, mac, ...rest] = header.split('.');
    if (version !== 'v1' || encoded === undefined || mac === undefined || rest.length > 0) {
      throw refused('an identity header of an unknown version');
    }
    const signature = fromBase64Url(mac);
    if (signature?.length !== macBytes) throw refused('a malformed identity header');
    const key = this.#keyOf(`v1.${encoded}`, signature);
    if (key === undefined) {
      const option = this.#audience === 'bff' ? 'secrets.edgeKeyFile' : 'secrets.clusterKeyFile';
      const reason = `the request was signed with a key that this server does not have: ${option} differs between the two`;
      throw this.#distrust('key', reason);
    }
    const payload = decodePayload(new TextDecoder().decode(fromBase64Url(encoded)));
    if (payload.aud !== this.#audience) throw refused(`an identity header for ${payload.aud}`);
    const verified = { identity: { subject: payload.sub, scopes: payload.scp }, madeMs: payload.iat, key };
    this.#verified.set(header, verified);
    return verified;
  }

  /** Returns the key that signed `text`. */
  #keyOf(text: string, mac: Uint8Array): Uint8Array | undefined {
    return this.#keys.verifying.find((key) => timingSafeEqual(mac, macOf(key, text)));
  }

  #distrust(cause: Distrust, reason: string): GrapevineError {
    this.refusals[cause]++;
    if (cause === 'clock') this.onOtherTime?.();
    const code = this.#audience === 'bff' ? 'INTERNAL_AUTH_FAILED' : 'UNAUTHENTICATED';
    return new GrapevineError(code, `This server cannot trust the one that called it: ${reason}.`);
  }
}

/** Whether `identity` has `scope`, for all topics or for some. */
export function hasScope(identity: Identity, scope: Scope): boolean {
  // The topics are found once per caller: comparing 100 patterns would cost as much as several steps of a request.
  return identity.scopes.includes(scope) || (isTopicScope(scope) && topicAccess(identity, scope).ranges.length > 0);
}

/** Throws `FORBIDDEN` unless `identity` has one of these scopes, for all topics or for some. */
export function requireScope(identity: Identity, ...anyOf: readonly Scope[]): void {
  if (anyOf.some((scope) => hasScope(identity, scope))) return;
  const found = identity.scopes.join(' ') || 'none';
  throw new GrapevineError('FORBIDDEN', `This requires the scope ${anyOf.join(' or ')}; found: ${found}.`);
}

function macOf(key: Uint8Array, text: string): Uint8Array {
  return createHmac('sha256', key).update(text).digest();
}

function seconds(ms: number): string {
  return `${Math.round(ms / 1_000)} s`;
}

function refused(found: string): GrapevineError {
  return new GrapevineError(
    'UNAUTHENTICATED',
    `This service accepts only requests that the previous hop has signed; found ${found}.`,
  );
}
