import { includesScope } from '@grapevine/shared/contracts/scopes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Caller } from '../request/caller.ts';
import type { Credential, WatchedStream } from '../request/credential.ts';
import type { ApiKeyVerifier } from './api-keys.ts';
import type { ReturnedIdentities } from './returned-identity.ts';
import { type Sessions, signedOut } from './sign-in/sessions.ts';
import type { TokenVerifier, VerifiedToken } from './tokens/token-verifier.ts';

/** A verifier for each kind of credential. */
export interface Verifiers {
  readonly tokens: TokenVerifier;
  readonly apiKeys: ApiKeyVerifier;
  readonly returned: ReturnedIdentities;
  readonly sessions?: Sessions | undefined;
}

/** What the last check of a stream has found. */
interface LastCheck {
  /** The stream's token, and the verifier that has accepted the token. */
  verified: { readonly token: VerifiedToken; readonly by: TokenVerifier } | undefined;
  /** Wall-clock time of the next check, unless the credentials change before. */
  dueMs: number;
}

/**
 * Milliseconds between two checks of the wall clock. A timer for each expiry would not do, because the clock can be set
 * at any time. A stream can outlive its expiry by this much.
 */
const tickMs = 1_000;
/**
 * Streams that are checked in one turn of the event loop. After a change of keys or verifiers, each check verifies a
 * signature, and 16,000 checks at once would stall the gateway for most of a second.
 */
const checksPerTurn = 500;
/**
 * The errors that end a stream. `UNAVAILABLE` is among these errors because it can mean that the token's key was
 * removed, while the issuer's keys cannot be fetched.
 */
const rejections: ReadonlySet<string> = new Set([
  'UNAUTHENTICATED',
  'REVOKED',
  'SIGNED_OUT',
  'UNKNOWN_CELL',
  'UNAVAILABLE',
]);

/**
 * Ends streams, long polls and WebSockets when their caller's credential becomes invalid (it expired, was revoked, or
 * its key was removed) or loses a scope. A stream is checked when it begins, when its credential expires, and by
 * `checkAll`. Every check uses the current configuration, also if the stream began under an earlier configuration.
 */
export class StreamWatch {
  readonly #currentVerifiers: () => Verifiers;
  readonly #clock: Clock;
  readonly #open = new Map<WatchedStream, LastCheck>();
  /** Streams that wait for their check. */
  readonly #waiting = new Set<WatchedStream>();
  #nextTurn: NodeJS.Immediate | undefined;
  /** The earliest time at which the check of any stream can be due. */
  #firstDueMs = Infinity;
  #timer: NodeJS.Timeout | undefined;

  constructor(currentVerifiers: () => Verifiers, clock: Clock) {
    this.#currentVerifiers = currentVerifiers;
    this.#clock = clock;
  }

  /** Watches `stream` until it is ended, or the returned function is called. */
  watch(stream: WatchedStream): () => void {
    const last = { verified: undefined, dueMs: Infinity };
    this.#open.set(stream, last);
    this.#timer ??= setInterval(() => this.#checkDue(), tickMs).unref();
    // The credentials may have changed since the request was authenticated.
    void this.#check(stream, last);
    return () => void this.#open.delete(stream);
  }

  /** Must be called after keys, revocations or the verifiers have changed. */
  checkAll(): void {
    for (const stream of this.#open.keys()) this.#waiting.add(stream);
    if (this.#nextTurn === undefined) this.#checkWaiting();
  }

  #checkWaiting(): void {
    for (const stream of this.#waiting.values().take(checksPerTurn)) {
      this.#waiting.delete(stream);
      const last = this.#open.get(stream);
      if (last !== undefined) void this.#check(stream, last);
    }
    this.#nextTurn = this.#waiting.size === 0 ? undefined : setImmediate(() => this.#checkWaiting());
  }

  #checkDue(): void {
    if (this.#open.size === 0) {
      clearInterval(this.#timer);
      this.#timer = undefined;
    }
    const nowMs = this.#clock.wallMs();
    if (nowMs < this.#firstDueMs) return;
    this.#firstDueMs = Infinity;
    for (const [stream, last] of this.#open) {
      if (last.dueMs <= nowMs) void this.#check(stream, last);
      else this.#firstDueMs = Math.min(this.#firstDueMs, last.dueMs);
    }
  }

  /**
   * Verifies a stream's credential again. Only a rejection makes the credential invalid; after an unexpected error, the
   * next tick repeats the check.
   */
  async #check(stream: WatchedStream, last: LastCheck): Promise<void> {
    try {
      const { identity, expiresMs } = await this.#verify(stream.credential, last);
      last.dueMs = expiresMs;
      if (!isStillCaller(stream.identity, identity)) this.#end(stream);
    } catch (error) {
      last.dueMs = 0;
      if (error instanceof GrapevineError && rejections.has(error.code)) this.#end(stream, error);
    }
    this.#firstDueMs = Math.min(this.#firstDueMs, last.dueMs);
  }

  /**
   * Keeps the verified token in `last`. There may be more streams than tokens in the verifier's cache, and a revocation
   * must not wait for thousands of signature checks.
   */
  async #verify(credential: Credential, last: LastCheck): Promise<Pick<VerifiedToken, 'identity' | 'expiresMs'>> {
    const { tokens, apiKeys, returned, sessions } = this.#currentVerifiers();
    if ('apiKey' in credential) return apiKeys.verify(credential.apiKey);
    if ('returned' in credential) return returned.verify(credential.returned);
    if ('session' in credential) {
      if (sessions === undefined) throw signedOut('The gateway no longer accepts sessions.');
      return sessions.check(credential.session);
    }
    if (last.verified?.by !== tokens || !tokens.isStillValid(last.verified.token)) {
      last.verified = { token: await tokens.verify(credential.token), by: tokens };
    }
    return last.verified.token;
  }

  #end(stream: WatchedStream, refusal?: GrapevineError): void {
    if (this.#open.delete(stream)) stream.endStream(refusal);
  }
}

/** Whether a credential stands for the same principal as before, with at least the same scopes. */
function isStillCaller({ subject, scopes, ownScopes = [], cell }: Caller, now: Caller): boolean {
  return (
    subject === now.subject &&
    cell === now.cell &&
    scopes.every((scope) => includesScope(now.scopes, scope)) &&
    ownScopes.every((scope) => now.ownScopes?.includes(scope))
  );
}
