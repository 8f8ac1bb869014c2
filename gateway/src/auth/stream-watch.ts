import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { includesScope } from '@grapevine/shared/identity/scopes.ts';
import type { ApiKeyVerifier } from './api-keys.ts';
import type { TokenVerifier } from './token-verifier.ts';

/** What a caller sends to authenticate. */
export type Credential = { readonly token: string } | { readonly apiKey: string };

/** A stream that stays open long after its caller was authenticated. */
export interface WatchedStream {
  readonly credential: Credential;
  /** The caller when the stream began. */
  readonly identity: Identity;
  /** `refusal`: the error that a new request with the credential would get, unless it has only lost a scope. */
  readonly endStream: (refusal?: GrapevineError) => void;
}

/** Milliseconds between two checks of all streams. A stream can outlive its credential by this much. */
const checkIntervalMs = 1_000;
/** `UNAVAILABLE`: the key that verified the token was removed, while those of an issuer cannot be fetched. */
const rejections: ReadonlySet<string> = new Set(['UNAUTHENTICATED', 'REVOKED', 'UNAVAILABLE']);

/**
 * Ends streams, long polls and WebSockets when their caller's credential becomes invalid (it expired, was revoked, or its key was
 * removed) or loses a scope. Other requests are short, so checking them once is enough.
 */
export class StreamWatch {
  readonly #tokens: TokenVerifier;
  readonly #apiKeys: ApiKeyVerifier;
  readonly #open = new Set<WatchedStream>();
  #timer: NodeJS.Timeout | undefined;

  constructor(tokens: TokenVerifier, apiKeys: ApiKeyVerifier) {
    this.#tokens = tokens;
    this.#apiKeys = apiKeys;
  }

  /** Watches `stream` until the returned function is called. */
  watch(stream: WatchedStream): () => void {
    this.#open.add(stream);
    this.#timer ??= setInterval(() => void this.#checkAll(), checkIntervalMs).unref();
    return () => {
      this.#open.delete(stream);
      if (this.#open.size > 0) return;
      clearInterval(this.#timer);
      this.#timer = undefined;
    };
  }

  async #checkAll(): Promise<void> {
    await Promise.all(Array.from(this.#open, (stream) => this.#check(stream)));
  }

  /** Only a rejection makes a credential invalid; after an unexpected error, it stays valid. */
  async #check({ credential, identity, endStream }: WatchedStream): Promise<void> {
    try {
      const current =
        'apiKey' in credential
          ? this.#apiKeys.verify(credential.apiKey).identity
          : await this.#tokens.verify(credential.token);
      if (!identity.scopes.every((scope) => includesScope(current.scopes, scope))) endStream();
    } catch (error) {
      if (error instanceof GrapevineError && rejections.has(error.code)) endStream(error);
    }
  }
}
