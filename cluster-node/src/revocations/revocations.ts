import {
  type FollowRequest,
  type FollowResponse,
  type Revocation,
  type RevocationsQuery,
  type RevocationsResponse,
  type RevokeRequest,
  type RevokeResponse,
  revocationLimits,
} from '@grapevine/shared/contracts/edge/revocation.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { Member } from '@grapevine/shared/contracts/node-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { EntryDraft } from '../log/entry-draft.ts';
import type { PublishOutcome, WriteConcern } from '../publishing/publisher.ts';
import type { LoggedRevocations, RevocationCounts } from '../views/records/logged-revocations.ts';
import { revocationRecord } from '../views/records/revocation-record.ts';
import { requestedRevocation } from './requested-revocation.ts';

/** Revocations in one response to a gateway: usually 100 KB, and always less than 1 MB. */
const pageSize = 1_000;
/**
 * Requests that wait for revocations: one per worker of each gateway. Additional requests get their response
 * immediately.
 */
const maxWaiting = 10_000;

interface RevocationPorts {
  /** Appends a record to the node's log. */
  write(record: EntryDraft, concern: WriteConcern): Promise<PublishOutcome>;
  members(): readonly Member[];
  /**
   * Whether the node may be missing revocations, as with a new disk, or with a disk that has no space for other nodes'
   * segments.
   */
  isFarBehind(): boolean;
  readonly clock: Clock;
}

/** Adds revocations to the log, and serves them to operators and gateways. Nodes themselves do not apply them. */
export class Revocations {
  readonly #logged: LoggedRevocations;
  readonly #ports: RevocationPorts;
  readonly #waiting = new Set<() => void>();

  constructor(logged: LoggedRevocations, ports: RevocationPorts) {
    this.#logged = logged;
    this.#ports = ports;
    logged.onChange(() => this.endWaits());
  }

  /**
   * Writes a revocation, and waits a moment for the other live nodes to store it. Throws `INVALID_ARGUMENT`,
   * `TOO_MANY_REVOCATIONS`, and the errors of a publish.
   */
  async revoke(author: string, request: RevokeRequest): Promise<RevokeResponse> {
    const atMs = this.#ports.clock.wallMs();
    const revocation = requestedRevocation(request, atMs);
    this.#requireCapacity(author, revocation, atMs);
    const live = this.#ports.members().filter(({ state }) => state === 'alive').length;
    const concern = { acks: Math.max(1, Math.min(live, limits.acks)), timeoutMs: revocationLimits.spreadMs };
    const { results } = await this.#ports.write(revocationRecord(author, revocation), concern);
    return { revocation: { ...revocation, author, atMs }, heldBy: results[0]?.heldBy ?? 1 };
  }

  /** Returns the newest first. */
  list({ limit, id, kind }: RevocationsQuery): RevocationsResponse {
    const matching = this.#logged
      .current(this.#ports.clock.wallMs())
      .filter((one) => one.id === (id ?? one.id) && one.kind === (kind ?? one.kind));
    const newestFirst = matching.sort((a, b) => a.atMs - b.atMs).reverse();
    return { items: newestFirst.slice(0, limit), total: matching.length };
  }

  /**
   * Returns the revocations that follow `after`. If there are none, waits for the next revocation, for `waitMs` or
   * until `signal` is aborted. Throws `NOT_YET` while the node is far behind, because a gateway would mistake this
   * node's list for the complete list.
   */
  async follow({ after, waitMs }: FollowRequest, signal: AbortSignal): Promise<FollowResponse> {
    if (this.#ports.isFarBehind()) throw new GrapevineError('NOT_YET', 'This node is catching up with the others.');
    const read = (): FollowResponse => this.#logged.after(after, pageSize, this.#ports.clock.wallMs());
    const page = read();
    if (page.items.length > 0 || waitMs === 0 || signal.aborted || this.#waiting.size >= maxWaiting) return page;
    const { promise, resolve } = Promise.withResolvers<void>();
    const wake = (): void => resolve();
    const timer = this.#ports.clock.setTimer(wake, waitMs);
    this.#waiting.add(wake);
    signal.addEventListener('abort', wake);
    await promise;
    timer.close();
    this.#waiting.delete(wake);
    signal.removeEventListener('abort', wake);
    return read();
  }

  /** Lets all calls of `follow` return now. */
  endWaits(): void {
    for (const wake of this.#waiting) wake();
  }

  /**
   * Concurrent requests, also at several nodes, can all pass this check. So a limit can be exceeded by the number of
   * such requests.
   */
  #requireCapacity(author: string, { kind }: Revocation, nowMs: number): void {
    if (reachedLimit(this.#logged.counts, kind, author) === undefined) return;
    this.#logged.dropObsolete(nowMs);
    const limit = reachedLimit(this.#logged.counts, kind, author);
    if (limit !== undefined) throw new GrapevineError('TOO_MANY_REVOCATIONS', `There are already ${limit}.`);
  }
}

/** Describes the limit that an additional revocation would exceed; undefined if there is no such limit. */
function reachedLimit(
  { all, sessions, sessionsByAuthor }: RevocationCounts,
  kind: Revocation['kind'],
  author: string,
): string | undefined {
  const { ofOperators, ofSessions, sessionsPerPrincipal } = revocationLimits;
  if (kind !== 'session')
    return all - sessions < ofOperators ? undefined : `${ofOperators} revoked tokens and principals`;
  if (sessions >= ofSessions) return `${ofSessions} revoked sessions`;
  const own = sessionsByAuthor.get(author) ?? 0;
  return own < sessionsPerPrincipal ? undefined : `${sessionsPerPrincipal} revoked sessions of this user`;
}
