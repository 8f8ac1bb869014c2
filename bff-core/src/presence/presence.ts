import { hash } from 'node:crypto';
import type { PresenceConfig } from '@grapevine/shared/config/presence-schema.ts';
import { type Claim, listLifeMs, type MemberList } from '@grapevine/shared/contracts/cluster/relay.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { Quota } from '@grapevine/shared/end-users/quota.ts';
import { GrapevineError, toGrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock, Timer } from '@grapevine/shared/ports/clock.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import type { Registry } from '@prometheus-io/client';
import { RateLimiterMemory } from 'rate-limiter-flexible';
import type { Caller } from '../cluster-client/caller.ts';
import { Reader } from '../cluster-client/streams/reader.ts';
import type { Quotas } from '../quotas/quotas.ts';
import { jsonWithin, requireReader, requireSender, sessionSchema } from './admission.ts';
import { type Added, OwnList } from './own-list.ts';
import { type PresenceMetrics, presenceMetrics } from './presence-metrics.ts';
import type { Relays } from './relays.ts';
import { type Member, noMembers, type PresenceChange } from './shown-members.ts';
import { type Signal, type WatchedTopic, WatchedTopics, type Watcher } from './watched-topics.ts';

/** Milliseconds for which `checkIn` makes its caller a member. */
export const checkInMs = 30_000;
/**
 * How long the claim that a member has left is kept. This claim must outlast the member's earlier claims at other BFFs,
 * even if such a BFF dies before it removes its claim.
 */
const checkOutMs = checkInMs + listLifeMs;
/** Signals that wait for one reader. A slower reader misses the oldest signals. */
const maxWaitingSignals = 256;

export interface PresenceParts {
  readonly relays: Relays;
  readonly clock: Clock;
  readonly random: Random;
  readonly registry: Registry;
  readonly config: PresenceConfig;
  /** Counts the readers of end users as subscriptions. */
  readonly quotas?: Pick<Quotas, 'subscribeAs'>;
}

type Watchers = WatchedTopic['watchers'];

export interface JoinRequest {
  readonly topic: string;
  readonly session: string;
  readonly state: unknown;
}

/**
 * Signals and presence for the clients of one BFF. Sending and joining require the right to publish to the topic, and
 * reading requires the scope `messages:read`. Methods throw `GrapevineError`; `UNAVAILABLE` means that no node has
 * confirmed the call. Readers end when the caller's signal is aborted.
 */
export class Presence {
  readonly #clock: Clock;
  readonly #config: PresenceConfig;
  readonly #rate: CallRate;
  readonly #quotas: PresenceParts['quotas'];
  readonly #members: Quota;
  readonly #own: OwnList;
  readonly #watched: WatchedTopics;
  readonly #metrics: PresenceMetrics;
  /** The claims of `checkIn` and `checkOut`, by member and topic. */
  readonly #timed = new Map<string, { readonly entry: Added; readonly release: () => void; readonly expiry: Timer }>();
  /** The lists of signals that readers have received, by the first signal of each list. */
  readonly #lists = new WeakMap<Signal, readonly Signal[]>();

  constructor({ relays, clock, random, registry, config, quotas }: PresenceParts) {
    const ports = { relays, clock, source: random.bytes(12).toHex() };
    this.#clock = clock;
    this.#config = config;
    this.#quotas = quotas;
    this.#rate = new CallRate(config.maxPerSecond);
    this.#members = new Quota('memberships', config.maxMembersPerPrincipal, config.maxMembers);
    const topics = new Quota('watched topics', config.maxTopicsPerPrincipal, config.maxTopics);
    this.#own = new OwnList({ ...ports, onNodes: () => this.#watched.chooseNode() });
    this.#watched = new WatchedTopics(this.#own, topics, ports);
    this.#metrics = presenceMetrics(registry, {
      members: () => this.#members.size,
      topics: () => topics.size,
      relays: () => this.#own.workingNodes.length,
    });
  }

  /** Sends a signal to the current readers of a topic, at most once. */
  signal({ identity }: Caller, topic: string, body: unknown): Promise<void> {
    return this.#counting(async () => {
      requireSender(identity, topic);
      const text = jsonWithin(this.#config.maxSignalBytes, body, 'body');
      await this.#rate.count(identity.subject);
      await this.#own.signal({ topic, author: identity.subject, body: text });
      this.#metrics.signals.inc({ outcome: 'sent' });
    });
  }

  /**
   * Returns the signals of a topic from now on. Signals that have waited together come in one list. The first list
   * comes at once, and may be empty.
   */
  async signals(caller: Caller, topic: string): Promise<Reader<readonly Signal[]>> {
    const { watchers } = await this.#watch(caller, topic);
    const { signals: counter } = this.#metrics;
    const waiting: Signal[] = [];
    let hasBegun = false;
    const take = (): readonly Signal[] | undefined => {
      if (hasBegun && waiting.length === 0) return undefined;
      hasBegun = true;
      counter.inc({ outcome: 'received' }, waiting.length);
      return this.#shared(waiting.splice(0));
    };
    const watcher: Watcher = {
      onSignal(signal) {
        if (waiting.push(signal) > maxWaitingSignals && waiting.shift()) counter.inc({ outcome: 'dropped' });
        reader.wake();
      },
      onStop: () => reader.end(),
    };
    const reader = this.#readerOf(caller, watchers, watcher, take);
    return reader;
  }

  /** Returns the members of a topic. */
  async members(caller: Caller, topic: string): Promise<{ members: readonly Member[]; count: number }> {
    const { shown } = await this.#watch(caller, topic);
    const { joined: members, count } = shown.changeSince(noMembers);
    return { members, count };
  }

  /**
   * Returns the changes of a topic's members. In the first change, all members join. A slow reader gets several changes
   * merged into one change.
   */
  async changes(caller: Caller, topic: string): Promise<Reader<PresenceChange>> {
    const { shown, watchers } = await this.#watch(caller, topic);
    let known: MemberList | undefined;
    const take = (): PresenceChange | undefined => {
      const earlier = known;
      if (earlier === shown.list) return undefined;
      known = shown.list;
      const change = shown.changeSince(earlier ?? noMembers);
      const { joined, updated, left, count } = change;
      return count === earlier?.count && joined.length + updated.length + left.length === 0 ? undefined : change;
    };
    const watcher: Watcher = { onMembers: () => reader.wake(), onStop: () => reader.end() };
    const reader = this.#readerOf(caller, watchers, watcher, take);
    return reader;
  }

  /**
   * Makes the caller a member until the reader ends. The reader's only item is the member. A later call with the same
   * session replaces the state.
   */
  join(caller: Caller, request: JoinRequest): Promise<Reader<Member>> {
    return this.#counting(async () => {
      const state = jsonWithin(this.#config.maxStateBytes, request.state, 'state');
      const claim = await this.#claimOf(caller, request, state);
      const release = this.#members.take(claim.author);
      const entry = this.#own.add({ topic: request.topic, claim });
      const leave = (): void => {
        entry.remove();
        release();
      };
      const items = [{ id: claim.id, author: claim.author, state: request.state ?? null }];
      const reader = new Reader(() => items.pop(), leave, caller.signal);
      await entry.confirmed.catch((error: unknown) => {
        reader.end();
        throw error;
      });
      return reader;
    });
  }

  /** Makes the caller a member for `checkInMs`, without a connection. */
  checkIn(caller: Caller, request: JoinRequest): Promise<Member> {
    return this.#counting(async () => {
      const state = jsonWithin(this.#config.maxStateBytes, request.state, 'state');
      const claim = await this.#claimOf(caller, request, state);
      await this.#holdFor(checkInMs, request.topic, claim);
      return { id: claim.id, author: claim.author, state: request.state ?? null };
    });
  }

  /** Ends the membership that `checkIn` has begun, even if it was begun at another BFF. */
  checkOut(caller: Caller, request: Omit<JoinRequest, 'state'>): Promise<void> {
    return this.#counting(async () =>
      this.#holdFor(checkOutMs, request.topic, await this.#claimOf(caller, request, null)),
    );
  }

  /** Ends all readers of signals and changes. The members of this BFF leave. */
  async stop(): Promise<void> {
    for (const { expiry } of this.#timed.values()) expiry.close();
    this.#watched.stop();
    await this.#own.stop();
  }

  #watch({ identity }: Caller, topic: string): Promise<WatchedTopic> {
    return this.#counting(async () => {
      requireReader(identity, topic);
      return await this.#watched.open(topic, identity.subject);
    });
  }

  /** Keeps `watcher` among `watchers` until the reader ends. Throws `RATE_LIMITED` above an end user's quota. */
  #readerOf<Item>(caller: Caller, watchers: Watchers, watcher: Watcher, take: () => Item | undefined): Reader<Item> {
    const release = this.#quotas?.subscribeAs(caller.identity);
    watchers.add(watcher);
    const leave = (): void => {
      watchers.delete(watcher);
      release?.();
    };
    return new Reader(take, leave, caller.signal);
  }

  /** Returns the same list to all readers that get the same signals, so that an API can encode the list once. */
  #shared(signals: readonly Signal[]): readonly Signal[] {
    const [first] = signals;
    if (first === undefined) return signals;
    const known = this.#lists.getOrInsert(first, signals);
    return known.length === signals.length ? known : signals;
  }

  async #claimOf({ identity }: Caller, request: Omit<JoinRequest, 'state'>, state: string | null): Promise<Claim> {
    requireSender(identity, request.topic);
    const session = parseInput(sessionSchema, request.session, 'session');
    const author = identity.subject;
    await this.#rate.count(author);
    // The id includes the author, so a caller cannot replace or remove the members of another author.
    const id = hash('sha256', `${session} ${author}`).slice(0, 32);
    return { id, author, state, madeMs: this.#clock.wallMs() };
  }

  /** Replaces the member's earlier claim at this BFF. */
  #holdFor(ms: number, topic: string, claim: Claim): Promise<void> {
    const key = `${claim.id} ${topic}`;
    const earlier = this.#timed.get(key);
    const release = earlier?.release ?? this.#members.take(claim.author);
    const entry = this.#own.add({ topic, claim });
    earlier?.expiry.close();
    earlier?.entry.remove();
    const expire = (): void => {
      this.#timed.delete(key);
      entry.remove();
      release();
    };
    this.#timed.set(key, { entry, release, expiry: this.#clock.setTimer(expire, ms) });
    return entry.confirmed;
  }

  async #counting<Result>(call: () => Promise<Result>): Promise<Result> {
    try {
      return await call();
    } catch (error) {
      this.#metrics.refusals.inc({ code: toGrapevineError(error).code });
      throw error;
    }
  }
}

/** Limits the signals and changes of presence of each principal. */
class CallRate {
  readonly #limiter: RateLimiterMemory;

  constructor(perSecond: number) {
    this.#limiter = new RateLimiterMemory({ points: perSecond, duration: 1 });
  }

  /** Throws `RATE_LIMITED`. */
  async count(principal: string): Promise<void> {
    await this.#limiter.consume(principal).catch(() => {
      const message = `Expected at most ${this.#limiter.points} signals and changes of presence a second from one principal.`;
      throw new GrapevineError('RATE_LIMITED', message, { retryAfterSeconds: 1 });
    });
  }
}
