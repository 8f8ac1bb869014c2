import { hash } from 'node:crypto';
import { LRUCache } from 'lru-cache';
import type { Member, MembersResponse } from '../../../contracts/node-api.ts';
import { NotAccepted } from '../../../node-calls/node-failure.ts';
import type { Random } from '../../../ports/random.ts';
import type { CallOptions } from './call.ts';
import { type ChannelOptions, NodeChannel } from './node-channel.ts';

/** A call refreshes the membership in the background if it is older than this. */
const refreshAfterMs = 1_000;
/** Shortest time between two refreshes after failures. */
const refreshGapMs = 100;
/**
 * Members that are used from one response: more than any cluster has. Limits the connections that a faulty response can
 * cause.
 */
const maxMembers = 1_024;
/**
 * A node that is missing in the membership is removed only after it has failed for this long. By then, a restarted node
 * is listed again.
 */
const forgetAfterMs = 30_000;
/** Nodes to try in one refresh. */
const maxAttempts = 4;
/**
 * Shortest time in milliseconds between two requests for the membership to nodes that get no calls. It is longer than
 * such a request can take.
 */
const secondOpinionMs = 2_000;

/**
 * The affinity of publishes, and of the feeds that wait for them. Other nodes then have no callers, and flush
 * less often. BFFs of the previous release use the same text.
 */
export const publishAffinity = 'keys';

/** What decides among the nodes for a call. */
export interface Choice extends Pick<CallOptions, 'affinity' | 'isLoose' | 'prefers'> {
  readonly operation?: string;
}

/** Whether a caller can influence which node gets a call. The affinity of publishes is the same for all callers. */
export function isChosenByCaller({ node, prefers, affinity = publishAffinity }: CallOptions): boolean {
  return node !== undefined || prefers !== undefined || affinity !== publishAffinity;
}

export interface DirectoryOptions extends ChannelOptions {
  readonly seeds: readonly string[];
  readonly random: Random;
  /** Fetches the membership from one node; throws if that fails. */
  readonly fetchMembers: (channel: NodeChannel) => Promise<MembersResponse>;
}

/** Failures, beyond what another node would have had, after which a node is left out until they are forgotten. */
const maxSuspicion = 3;

/** Returns the nodes that pass `test`, or all if none does. */
function preferring(nodes: readonly NodeChannel[], test: (node: NodeChannel) => boolean): readonly NodeChannel[] {
  const passed = nodes.filter(test);
  return passed.length > 0 ? passed : nodes;
}

/** All known nodes: at first the seeds, then the members that the seeds report. Also chooses the node for each call. */
export class NodeDirectory {
  readonly #options: DirectoryOptions;
  readonly #seeds: ReadonlySet<string>;
  readonly #channels = new Map<string, NodeChannel>();
  #refreshing: Promise<boolean> | undefined;
  #refreshedAtMs = Number.NEGATIVE_INFINITY;
  #secondOpinionAtMs = Number.NEGATIVE_INFINITY;
  #known = false;
  /** Why the last node did not accept this service; undefined if it did. */
  refusal: NotAccepted | undefined;
  #stopped = false;

  constructor(options: DirectoryOptions) {
    this.#options = options;
    this.#seeds = new Set(options.seeds.map((seed) => new URL(seed).origin));
    for (const url of this.#seeds) this.#open(url);
  }

  /** Waits until the membership is known. Refreshes it in the background if it is old. */
  async ready(): Promise<void> {
    if (!this.#known) await this.refresh();
    else if (this.#ageMs() > refreshAfterMs) void this.refresh();
  }

  /**
   * Refreshes the membership, or joins a refresh that is already running. Returns whether a node responded. Never
   * throws.
   */
  refresh(): Promise<boolean> {
    this.#refreshing ??= this.#refresh().finally(() => {
      this.#refreshing = undefined;
    });
    return this.#refreshing;
  }

  /** Must be called after a failed call, because the membership may be outdated. */
  suspectChange(): void {
    if (this.#ageMs() > refreshGapMs) void this.refresh();
  }

  /** Counts a failed call against the other nodes. Only for calls whose callers could not choose the node. */
  compare(failed: NodeChannel): void {
    const others = [...this.#channels.values()].filter((other) => other !== failed && other.health.usable);
    const records = others.map(({ health }) => health.record);
    failed.health.record.failed(records, this.#options.clock.monotonicMs());
  }

  /**
   * Returns the less loaded of two random nodes that are not in `avoid` ("power of two choices": Mitzenmacher, 2001);
   * `undefined` if all are in `avoid`. Prefers live nodes that did not fail recently, among these the ones that are no
   * aliases, then those that reach a majority, and then those that are not catching up. If there are none, chooses from
   * the others.
   *
   * With `operation`, prefers among the best nodes those at which it has not failed and is not slow.
   *
   * With `prefers`, returns that node if it is one of the best.
   *
   * With `affinity`, returns the same node for the same text in every process that knows the same nodes. Each text has
   * its own order of nodes ("rendezvous hashing": Thaler and Ravishankar, 1998), so that the loss of a node only moves
   * the texts that it served.
   */
  choose(avoid: ReadonlySet<string>, { affinity, isLoose, prefers, operation }: Choice = {}): NodeChannel | undefined {
    const allowed = [...this.#channels.values()].filter(({ url, state }) => !avoid.has(url) && state !== 'left');
    // A host is `away` if it did not accept the last connection. It is `doubtful` if it is away or a test connection is
    // being opened, which usually takes less than a millisecond. Such a test must not move the calls with an affinity
    // to another node, so they avoid only hosts that are `away`.
    const there = allowed.filter(({ host }) => !(affinity === undefined ? host.doubtful : host.away));
    const alive = there.filter(({ state, health }) => state === 'alive' && health.usable);
    const direct = preferring(alive, ({ isAlias }) => !isAlias);
    const connected = preferring(direct, ({ isCutOff }) => !isCutOff);
    const upToDate = connected.filter(({ catchingUp }) => !catchingUp);
    const best = [upToDate, connected, there].find((some) => some.length > 0) ?? allowed;
    const candidates = operation === undefined ? best : preferring(best, ({ health }) => health.suits(operation));
    const preferred = prefers === undefined ? undefined : candidates.find(({ url }) => url === prefers);
    if (preferred !== undefined) return preferred;
    if (affinity !== undefined && isLoose !== true) return highestRanked(candidates, affinity);
    const nowMs = this.#options.clock.monotonicMs();
    const sound = preferring(candidates, ({ health }) => health.record.suspicionAt(nowMs) < maxSuspicion);
    if (affinity === undefined) return this.#lessLoaded(sound);
    const responding = preferring(sound, ({ health }) => !health.hasStalled);
    return highestRanked(responding, affinity);
  }

  #lessLoaded(candidates: readonly NodeChannel[]): NodeChannel | undefined {
    const at = this.#options.random.below(Math.max(1, candidates.length));
    const apart = candidates.length > 1 ? 1 + this.#options.random.below(candidates.length - 1) : 0;
    const first = candidates[at];
    const second = candidates[(at + apart) % candidates.length];
    if (first === undefined || second === undefined) return undefined;
    return first.health.load <= second.health.load ? first : second;
  }

  byName(nodeName: string): NodeChannel | undefined {
    for (const channel of this.#channels.values()) if (channel.nodeName === nodeName) return channel;
    return undefined;
  }

  names(): readonly string[] {
    return [...this.#channels.values()].flatMap(({ nodeName }) => nodeName ?? []);
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all([...this.#channels.values()].map((channel) => channel.close()));
  }

  async #refresh(): Promise<boolean> {
    this.#refreshedAtMs = this.#options.clock.monotonicMs();
    const asked = new Set<string>();
    while (asked.size < maxAttempts && !this.#stopped) {
      const channel = this.choose(asked);
      if (channel === undefined) break;
      asked.add(channel.url);
      try {
        const report = await this.#verified(await this.#reportOf(channel));
        this.refusal = undefined;
        this.#learn(report);
        void this.#askAvoided(report);
        return true;
      } catch (error) {
        // `fetchMembers` has recorded the failure in the node's health. The next node may respond.
        this.refusal = error instanceof NotAccepted ? error : undefined;
      }
    }
    this.#widenSearch();
    return false;
  }

  /** Fetches the membership from a node, and notes whether that node is cut off. Throws if it does not respond. */
  async #reportOf(channel: NodeChannel): Promise<MembersResponse> {
    const report = await this.#options.fetchMembers(channel);
    channel.isCutOff = !reachesMajority(report);
    channel.isAlias = report.members.some(({ name, http }) => name === report.self && httpOrigin(http) !== channel.url);
    return report;
  }

  /**
   * Returns the report to believe. A node that is cut off lists the others as silent, and they would then get no more
   * calls. So one of those is asked too, and its report counts if it has more live members.
   */
  async #verified(report: MembersResponse): Promise<MembersResponse> {
    if (reachesMajority(report)) return report;
    const silent = report.members.filter(isSilent).flatMap(({ name }) => this.byName(name) ?? []);
    const doubted = silent.filter(({ state }) => state === 'alive');
    return (await this.#largerSide(report, doubted)) ?? report;
  }

  /**
   * Only nodes that get calls are asked for the membership, so one that is avoided is asked from time to time. A node
   * that was cut off may have returned to the majority. And if `report` is that of a minority, the nodes that it finds
   * silent may be the majority.
   */
  async #askAvoided(report: MembersResponse): Promise<void> {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs < this.#secondOpinionAtMs + secondOpinionMs) return;
    const isMinority = !reachesMajority(report);
    const avoided = [...this.#channels.values()].filter((channel) =>
      isMinority ? isSilent(channel) : channel.isCutOff && channel.state === 'alive',
    );
    if (avoided.length === 0) return;
    this.#secondOpinionAtMs = nowMs;
    const other = await this.#largerSide(report, avoided);
    if (other !== undefined) this.#learn(other);
  }

  /** Returns the report of one of `others`, if it has more live members than `report`. */
  async #largerSide(report: MembersResponse, others: readonly NodeChannel[]): Promise<MembersResponse | undefined> {
    const channel = others[this.#options.random.below(Math.max(1, others.length))];
    const other = channel && (await this.#reportOf(channel).catch(() => undefined));
    return other !== undefined && countAlive(other) > countAlive(report) ? other : undefined;
  }

  #learn({ members, forgotten }: MembersResponse): void {
    if (this.#stopped) return;
    const named = new Map<string, Member>();
    for (const member of members.slice(0, maxMembers)) {
      const url = httpOrigin(member.http);
      // A renamed node leaves a dead record with the same address.
      if (url !== undefined && named.get(url)?.state !== 'alive') named.set(url, member);
    }
    if (named.size === 0) return;
    for (const [url, member] of named) {
      const channel = this.#channels.get(url) ?? this.#open(url);
      channel.nodeName = member.name;
      channel.isAlias = false;
      channel.state = member.state;
      channel.catchingUp = member.catchingUp ?? false;
    }
    const dropped = new Set(forgotten.map(({ http }) => httpOrigin(http)));
    const names = new Set([...named.values()].map(({ name }) => name));
    for (const [url, channel] of this.#channels) {
      // The node has another address now, for example because its container was replaced.
      if (!named.has(url) && channel.nodeName !== undefined && names.has(channel.nodeName))
        channel.nodeName = undefined;
      // A node is not removed merely because the report lacks it. The report may come from a node that has just started
      // and does not know all members yet, and that may be the only one that responds while others restart.
      if (named.has(url) || (!dropped.has(url) && channel.health.failingForMs < forgetAfterMs)) continue;
      this.#channels.delete(url);
      void channel.close();
    }
    this.#known = true;
  }

  /**
   * If no node responds, the cluster may have moved to other addresses; then only the configured seeds can find it
   * again. Or a node that had left has returned, and no other one can report it.
   */
  #widenSearch(): void {
    if (this.#stopped) return;
    for (const channel of this.#channels.values()) if (channel.state === 'left') channel.state = 'dead';
    for (const url of this.#seeds) if (!this.#channels.has(url)) this.#open(url);
  }

  #open(url: string): NodeChannel {
    const channel = new NodeChannel(url, this.#options);
    this.#channels.set(url, channel);
    return channel;
  }

  #ageMs(): number {
    return this.#options.clock.monotonicMs() - this.#refreshedAtMs;
  }
}

function countAlive({ members }: MembersResponse): number {
  return members.filter(({ state }) => state === 'alive').length;
}

function isSilent({ state }: Pick<Member, 'state'>): boolean {
  return state === 'suspect' || state === 'dead';
}

/**
 * Whether the node that made the report and the members that respond to it are more than half of those that have not
 * left.
 */
function reachesMajority(report: MembersResponse): boolean {
  return countAlive(report) > report.members.filter(isSilent).length;
}

/** Enough for a few thousand authors who publish at the same time. */
const ranks = new LRUCache<string, string>({ max: 10_000, memoMethod: (text) => hash('sha256', text) });

/** Ranks nodes by their names, which are the same for every process. Addresses are not: a node can have several. */
function highestRanked(candidates: readonly NodeChannel[], affinity: string): NodeChannel | undefined {
  let best: { readonly channel: NodeChannel; readonly rank: string } | undefined;
  for (const channel of candidates) {
    const rank = channel.nodeName === undefined ? '' : ranks.memo(`${channel.nodeName}\0${affinity}`);
    if (best === undefined || rank > best.rank) best = { channel, rank };
  }
  return best?.channel;
}

/** Returns the origin of an http(s) URL; undefined for any other text. */
function httpOrigin(text: string): string | undefined {
  const url = URL.parse(text);
  return url !== null && (url.protocol === 'http:' || url.protocol === 'https:') ? url.origin : undefined;
}
