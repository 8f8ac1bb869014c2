import {
  followResponseSchema,
  gatewayPaths,
  type Revocation,
  type RevocationPosition,
  revocationLimits,
  revokeResponseSchema,
} from '@grapevine/shared/contracts/edge/revocation.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import type { Logger } from 'pino';
import type { Revocable } from '../../request/credential.ts';
import { type Bff, callSomeBff } from './bff-calls.ts';
import { RevocationIndex } from './revocation-index.ts';
import type { Revocations } from './revocations.ts';

/**
 * - `off`: no upstream is a BFF.
 * - `loading`: no BFF has sent the whole list since the start, or since the state was `off`.
 * - `unsupported`: the upstreams that are treated as BFFs do not know the call for revocations.
 * - `cut-off`: the list may be missing the newest revocations.
 */
export const followStates = ['off', 'loading', 'following', 'unsupported', 'cut-off'] as const;
export type FollowState = (typeof followStates)[number];

/** Where the current configuration gets revocations from. */
export interface RevocationSource {
  /** Undefined if no upstream is a BFF. */
  readonly bffs: readonly Bff[] | undefined;
  /** Whether credentials are rejected until the list is loaded. */
  readonly isRequired: boolean;
}

export interface FollowPorts {
  readonly source: () => RevocationSource;
  readonly sign: (identity: Identity) => string;
  /** Called after new revocations. */
  readonly onChange: () => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Milliseconds before the next request. Revocations that arrive meanwhile share one check of all open streams. */
const pausesMs: Readonly<Record<FollowState, number>> = {
  off: 60_000,
  loading: 250,
  following: 200,
  unsupported: 10_000,
  'cut-off': 1_000,
};
/** Milliseconds for a BFF's response, in addition to the time for which the BFF may wait for new revocations. */
const responseMs = 3_000;
/** Longest delay of the gateway's start by the first load. */
const startMs = 2_000;
/** Milliseconds between two searches for obsolete revocations. */
const dropEveryMs = 60_000;
/**
 * Milliseconds between two reads of the whole list. The repair of a corrupted or forked log can put revocations before
 * the position up to which the gateway has read.
 */
const rereadEveryMs = 3_600_000;

const gatewayItself: Identity = { subject: 'gateway', scopes: ['cluster:revoke'] };

/**
 * The revocations in the cluster's log, followed through a BFF by one long poll. The list stays in force while no BFF
 * can be reached.
 */
export class FollowedRevocations implements Revocations {
  readonly #index = new RevocationIndex();
  readonly #ports: FollowPorts;
  readonly #stopping = new AbortController();
  /** Ends the current pause between two requests. */
  #pausing = new AbortController();
  #state: FollowState = 'loading';
  #position: RevocationPosition = {};
  /** Whether the current series of failures was logged. */
  #hasWarned = false;

  constructor(ports: FollowPorts) {
    this.#ports = ports;
  }

  get state(): FollowState {
    return this.#state;
  }

  get size(): number {
    return this.#index.size;
  }

  /** Whether credentials must be rejected, because the list is not loaded. */
  get isLoading(): boolean {
    return this.#state === 'loading' && this.#ports.source().isRequired;
  }

  covers(credential: Revocable): boolean {
    return this.#index.covers(credential);
  }

  /**
   * Follows the log until `stop`. Resolves after the first attempt to load the list, so that a usual start rejects no
   * request.
   */
  async start(): Promise<void> {
    const attempted = new AbortController();
    void this.#follow(() => attempted.abort());
    await pause(startMs, attempted.signal);
  }

  /**
   * Call this when the source has changed. If the source has gained its first BFF, the list is loaded as at a start.
   */
  review(): void {
    if (this.#state !== 'off' || this.#ports.source().bffs === undefined) return;
    this.#enter('loading');
    this.#pausing.abort();
  }

  stop(): void {
    this.#stopping.abort();
    this.#pausing.abort();
  }

  /**
   * Revokes a session of `subject`: in this process immediately, and in all other processes if the cluster has
   * revocations. Throws `UNAVAILABLE` or `TOO_MANY_REVOCATIONS` if the cluster may not have stored the revocation.
   */
  async revokeSession(tokenId: string, subject: string, expiresMs: number): Promise<void> {
    const { ofOperators, ofSessions } = revocationLimits;
    if (this.size < ofOperators + ofSessions) this.#add([{ kind: 'session', id: tokenId, expiresMs }]);
    const { bffs } = this.#ports.source();
    if (bffs === undefined) return;
    await callSomeBff(bffs, {
      path: gatewayPaths.signOut,
      signIdentity: () => this.#ports.sign({ ...gatewayItself, subject }),
      body: { sessionId: tokenId, expiresMs: Math.ceil(expiresMs) },
      response: revokeResponseSchema,
      timeoutMs: revocationLimits.spreadMs + responseMs,
      signal: this.#stopping.signal,
    });
  }

  async #follow(onAttempted: () => void): Promise<void> {
    const { clock } = this.#ports;
    const { signal } = this.#stopping;
    let droppedMs = clock.monotonicMs();
    let rereadMs = droppedMs;
    while (!signal.aborted) {
      this.#pausing = new AbortController();
      await this.#catchUp();
      onAttempted();
      const nowMs = clock.monotonicMs();
      if (nowMs - droppedMs >= dropEveryMs) {
        this.#index.dropObsolete(clock.wallMs());
        droppedMs = nowMs;
      }
      if (nowMs - rereadMs >= rereadEveryMs) {
        this.#position = {};
        rereadMs = nowMs;
      }
      await pause(pausesMs[this.#state], this.#pausing.signal);
    }
  }

  /** Reads pages up to the end of the list. Waits for new revocations only if the last attempt succeeded. */
  async #catchUp(): Promise<void> {
    const { bffs } = this.#ports.source();
    if (bffs === undefined) return this.#enter('off');
    const waitMs = this.#state === 'following' ? revocationLimits.waitMs : 0;
    try {
      for (;;) {
        const page = await callSomeBff(bffs, {
          path: gatewayPaths.follow,
          signIdentity: () => this.#ports.sign(gatewayItself),
          body: { after: this.#position, waitMs },
          response: followResponseSchema,
          timeoutMs: waitMs + responseMs,
          signal: this.#stopping.signal,
        });
        if (page === undefined) return this.#enter('unsupported');
        this.#add(page.items);
        this.#position = page.position;
        if (!page.hasMore) return this.#enter('following');
      }
    } catch (error) {
      if (!this.#stopping.signal.aborted) this.#fail(error);
    }
  }

  #add(revocations: readonly Revocation[]): void {
    const added = revocations.filter((revocation) => this.#index.add(revocation));
    if (added.length > 0) this.#ports.onChange();
  }

  #enter(state: FollowState): void {
    if (state !== this.#state) this.#ports.logger.info({ state, revocations: this.size }, 'revocations of the cluster');
    this.#state = state;
    this.#hasWarned = false;
  }

  #fail(error: unknown): void {
    if (this.#state !== 'loading') this.#state = 'cut-off';
    if (!this.#hasWarned) this.#ports.logger.warn({ err: error, state: this.#state }, 'cannot read revocations');
    this.#hasWarned = true;
  }
}
