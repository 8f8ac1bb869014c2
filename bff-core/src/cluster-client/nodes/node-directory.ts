import { hash } from 'node:crypto';
import type { Connectivity } from '@grapevine/shared/contracts/edge/connectivity.ts';
import type { Member, MembersResponse } from '@grapevine/shared/contracts/node-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { NotAccepted } from '@grapevine/shared/node-calls/node-failure.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { LRUCache } from 'lru-cache';
import type { CallOptions, Choice } from './call.ts';
import { KnownNode, type NodeOptions } from './known-node.ts';
import { notAcceptedError } from './responses.ts';

/** A call refreshes the membership in the background if the membership is older than this many milliseconds. */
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
 * Shortest time in milliseconds between two requests for the membership to nodes that get no calls. The interval is
 * longer than the timeout of such a request.
 */
const secondOpinionMs = 3_000;
/** Groups whose owners are remembered, about 200 bytes each. A call for any other group costs one more request. */
const maxOwners = 10_000;

/**
 * The default `affinity` of publishes, and of the feeds that wait for the published messages. With one value for all,
 * they go to the same node, so the other nodes have no callers and flush less often. The text itself is arbitrary, but
 * BFFs of the previous release use the same value.
 */
export const publishAffinity = 'keys';

/** Whether a caller can influence which node gets a call. The affinity of publishes is the same for all callers. */
export function isChosenByCaller({ node, prefers, affinity = publishAffinity }: CallOptions): boolean {
  return node !== undefined || prefers !== undefined || affinity !== publishAffinity;
}

export interface DirectoryOptions extends NodeOptions {
  /** HTTP base URLs of some nodes; the other nodes are discovered through these seeds. */
  readonly seeds: readonly string[];
  readonly random: Random;
  /** Fetches the membership from one node; throws if that fails. */
  readonly fetchMembers: (node: KnownNode) => Promise<MembersResponse>;
}

/** All known nodes: at first the seeds, then the members that the seeds report. Also chooses the node for each call. */
export class NodeDirectory {
  /** The names of the nodes that own groups, as far as calls have found them. */
  readonly owners = new LRUCache<string, string>({ max: maxOwners });
  readonly #options: DirectoryOptions;
  readonly #seeds: ReadonlySet<string>;
  readonly #nodes = new Map<string, KnownNode>();
  readonly #checking = new Set<KnownNode>();
  #refreshing: Promise<GrapevineError | undefined> | undefined;
  #refreshedAtMs = Number.NEGATIVE_INFINITY;
  #secondOpinionAtMs = Number.NEGATIVE_INFINITY;
  #known = false;
  /** The numbers of live and of known members in the last membership report that this directory has accepted. */
  #believed: Connectivity = { reached: 0, known: 0 };
  #stopped = false;

  constructor(options: DirectoryOptions) {
    this.#options = options;
    this.#seeds = new Set(options.seeds.map((seed) => new URL(seed).origin));
    for (const url of this.#seeds) this.#open(url);
  }

  /**
   * Returns a promise to wait for if the membership is not known yet, and otherwise undefined. Refreshes an old
   * membership in the background.
   */
  ready(): Promise<unknown> | undefined {
    if (!this.#known) return this.refresh();
    if (this.#ageMs() > refreshAfterMs) void this.refresh();
    return undefined;
  }

  /**
   * Refreshes the membership, or joins a refresh that is already running. Never throws. If no node responds, returns
   * `UNAVAILABLE`, or `INTERNAL_AUTH_FAILED` if nodes do not accept this service.
   */
  refresh(): Promise<GrapevineError | undefined> {
    this.#refreshing ??= this.#refresh().finally(() => {
      this.#refreshing = undefined;
    });
    return this.#refreshing;
  }

  /** Returns how much of the cluster the calls reach, by the reports so far. */
  connectivity(): Connectivity {
    const { reached, known } = this.#believed;
    return { reached: Math.max(reached, this.#mostLiveMembers()), known: Math.max(known, this.#seeds.size) };
  }

  /** Must be called after a failed call, because the membership may be outdated. */
  suspectChange(): void {
    if (this.#ageMs() > refreshGapMs) void this.refresh();
  }

  /** Asks a node for the membership, one request at a time. `fetchMembers` records the result in the node's health. */
  async check(node: KnownNode): Promise<void> {
    if (this.#checking.has(node)) return;
    this.#checking.add(node);
    if (await this.#options.fetchMembers(node).catch(() => undefined)) node.health.needsDetour = false;
    this.#checking.delete(node);
  }

  /** Compares the node of a failed call with the other nodes; see `NodeHealth.compareWith`. */
  compare(failed: KnownNode): void {
    failed.health.compareWith([...this.#nodes.values()].map(({ health }) => health));
  }

  /**
   * Returns one of the nodes of the best rank whose URLs are not in `avoid`; `undefined` if there is none:
   * - the node that the call `prefers`;
   * - with `affinity`, the same node for the same text in every process that knows the same nodes. Each text has its
   *   own order of nodes ("rendezvous hashing": Thaler and Ravishankar, 1998), so that the loss of a node only moves
   *   the texts that this node served;
   * - otherwise the less loaded of two random nodes ("power of two choices": Mitzenmacher, 2001).
   */
  choose(avoid: ReadonlySet<string>, choice: Choice = {}): KnownNode | undefined {
    const { prefers, affinity } = choice;
    let best: KnownNode[] = [];
    let bestRank = Infinity;
    for (const node of this.#nodes.values()) {
      if (!isAllowed(node, avoid)) continue;
      const rank = node.health.rankFor(choice, node.url === prefers);
      if (rank < bestRank) best = [node];
      else if (rank === bestRank) best.push(node);
      bestRank = Math.min(rank, bestRank);
    }
    const preferred = best.find(({ url }) => url === prefers);
    return preferred ?? (affinity === undefined ? this.#lessLoaded(best) : firstFor(affinity, best));
  }

  /** Returns the names of the `count` best nodes for `affinity`, the same in all processes that know the same nodes. */
  bestFor(affinity: string, count: number): readonly string[] {
    const names: string[] = [];
    for (const avoid = new Set<string>(); names.length < count;) {
      const node = this.choose(avoid, { affinity });
      if (node === undefined) break;
      avoid.add(node.url);
      if (node.name !== undefined) names.push(node.name);
    }
    return names;
  }

  /** Whether there are nodes whose URLs are not in `avoid`. */
  hasOthers(avoid: ReadonlySet<string>): boolean {
    return this.#nodes.values().some((node) => isAllowed(node, avoid));
  }

  /** If `owner` cannot be reached directly, returns the name of a node outside `avoid` that can forward calls to it. */
  detourTo(owner: string, avoid: ReadonlySet<string>): string | undefined {
    const node = this.byName(owner);
    if (node?.health.needsDetour !== true) return undefined;
    // No caller waits for this check, because a node that cannot be reached takes seconds to fail.
    if (node.health.usable) void this.check(node);
    return this.choose(new Set(avoid).add(node.url))?.name;
  }

  #lessLoaded(candidates: readonly KnownNode[]): KnownNode | undefined {
    const at = this.#options.random.below(Math.max(1, candidates.length));
    const apart = candidates.length > 1 ? 1 + this.#options.random.below(candidates.length - 1) : 0;
    const first = candidates[at];
    const second = candidates[(at + apart) % candidates.length];
    if (first === undefined || second === undefined) return undefined;
    return first.health.load <= second.health.load ? first : second;
  }

  byName(name: string): KnownNode | undefined {
    for (const node of this.#nodes.values()) if (node.name === name) return node;
    return undefined;
  }

  /** Names of all known members, whatever their state. */
  names(): readonly string[] {
    return [...this.#nodes.values()].flatMap(({ name }) => name ?? []);
  }

  noSuchNode(name: string | undefined): GrapevineError {
    const known = this.names().join(', ') || 'none';
    return new GrapevineError('NOT_FOUND', `There is no node called ${JSON.stringify(name)}; known: ${known}.`);
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all([...this.#nodes.values()].map(({ channel }) => channel.close()));
  }

  async #refresh(): Promise<GrapevineError | undefined> {
    this.#refreshedAtMs = this.#options.clock.monotonicMs();
    const asked = new Set<string>();
    let failure: unknown;
    while (asked.size < maxAttempts && !this.#stopped) {
      const node = this.choose(asked);
      if (node === undefined) break;
      asked.add(node.url);
      try {
        const report = await this.#verified(await this.#reportOf(node));
        this.#learn(report);
        void this.#askAvoided(report);
        return undefined;
      } catch (error) {
        // `fetchMembers` has recorded the failure in the node's health. The next node may respond.
        failure = error;
      }
    }
    this.#widenSearch();
    if (failure instanceof NotAccepted) return notAcceptedError(failure);
    return new GrapevineError('UNAVAILABLE', 'No node of the cluster responds.', { retryAfterSeconds: 1 });
  }

  /**
   * Fetches the membership from a node, and records whether that node is cut off. Throws if the node does not respond.
   */
  async #reportOf(node: KnownNode): Promise<MembersResponse> {
    const report = await this.#options.fetchMembers(node).catch((error: unknown) => {
      node.health.liveMembers = 0;
      throw error;
    });
    node.health.liveMembers = countAlive(report);
    // A node that has been cut off since its start lists no silent members. Only a comparison with the reports of other
    // nodes shows that it is cut off.
    node.health.isCutOff = !reachesMajority(report) || 2 * countAlive(report) <= this.#mostLiveMembers();
    const own = report.members.filter(({ name }) => name === report.self);
    node.health.isAlias = own.some(({ http }) => httpOrigin(http) !== node.url);
    return report;
  }

  /**
   * Returns the highest number of live members that any node has reported. Only nodes that are still asked for the
   * membership are considered, because the last report of any other node may be long outdated.
   */
  #mostLiveMembers(): number {
    const asked = [...this.#nodes.values()].filter(({ health }) => health.isAsked);
    return Math.max(0, ...asked.map(({ health }) => health.liveMembers));
  }

  /**
   * Returns the report to believe. A node that is cut off lists the other nodes as silent, and these nodes would then
   * get no more calls. So one of the silent nodes is asked too, and its report wins if it has more live members.
   */
  async #verified(report: MembersResponse): Promise<MembersResponse> {
    if (reachesMajority(report)) return report;
    const silent = report.members.filter(isSilent).flatMap(({ name }) => this.byName(name) ?? []);
    const doubted = silent.filter(({ health }) => health.memberState === 'alive');
    return (await this.#largerSide(report, doubted)) ?? report;
  }

  /**
   * Only nodes that get calls are asked for the membership, so this method asks an avoided node from time to time. A
   * node that was cut off may have returned to the majority. And if `report` comes from a minority, the nodes that the
   * report lists as silent may be the majority.
   */
  async #askAvoided(report: MembersResponse): Promise<void> {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs < this.#secondOpinionAtMs + secondOpinionMs) return;
    const isMinority = !reachesMajority(report);
    const avoided = [...this.#nodes.values()].filter(({ health: { memberState: state, isCutOff } }) =>
      isMinority ? isSilent({ state }) : isCutOff && state === 'alive',
    );
    if (avoided.length === 0) return;
    this.#secondOpinionAtMs = nowMs;
    const other = await this.#largerSide(report, avoided);
    if (other !== undefined) this.#learn(other);
  }

  /** Returns the report of one of `others`, if it has more live members than `report`. */
  async #largerSide(report: MembersResponse, others: readonly KnownNode[]): Promise<MembersResponse | undefined> {
    const node = others[this.#options.random.below(Math.max(1, others.length))];
    const other = node && (await this.#reportOf(node).catch(() => undefined));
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
      const node = this.#nodes.get(url) ?? this.#open(url);
      node.name = member.name;
      node.health.isAlias = false;
      node.health.memberState = member.state;
      node.health.isCatchingUp = member.catchingUp ?? false;
    }
    const dropped = new Set(forgotten.map(({ http }) => httpOrigin(http)));
    const names = new Set([...named.values()].map(({ name }) => name));
    for (const [url, node] of this.#nodes) {
      // The node has another address now, for example because its container was replaced.
      if (!named.has(url) && node.name !== undefined && names.has(node.name)) node.name = undefined;
      // A node is not removed merely because the report does not list it. The report may come from a node that has just
      // started and does not know all members yet, and that node may be the only one that responds while others
      // restart.
      if (named.has(url) || (!dropped.has(url) && node.health.downForMs < forgetAfterMs)) continue;
      this.#nodes.delete(url);
      void node.channel.close();
    }
    this.#believed = {
      reached: countAlive({ members }),
      known: members.filter(({ state }) => state !== 'left').length,
    };
    this.#known = true;
    this.#moveStreams();
  }

  /**
   * Destroys the movable streams of nodes that may miss new messages, if a current node is available. Such a node still
   * sends keep-alives, so its streams would never end by themselves.
   */
  #moveStreams(): void {
    const nodes = [...this.#nodes.values()];
    if (!nodes.some(({ health }) => health.isCurrent && health.isAsked)) return;
    for (const { health, movableStreams } of nodes) {
      if (!health.isCurrent) for (const stream of movableStreams) stream.destroy();
    }
  }

  /**
   * If no node responds, the cluster may have moved to other addresses; then only the configured seeds can find the
   * cluster again. Or a node that had left has returned, and no other node can report its return.
   */
  #widenSearch(): void {
    if (this.#stopped) return;
    for (const { health } of this.#nodes.values()) if (health.memberState === 'left') health.memberState = 'dead';
    for (const url of this.#seeds) if (!this.#nodes.has(url)) this.#open(url);
  }

  #open(url: string): KnownNode {
    const node = new KnownNode(url, this.#options);
    this.#nodes.set(url, node);
    return node;
  }

  #ageMs(): number {
    return this.#options.clock.monotonicMs() - this.#refreshedAtMs;
  }
}

function isAllowed({ url, health }: KnownNode, avoid: ReadonlySet<string>): boolean {
  return !avoid.has(url) && health.memberState !== 'left';
}

function countAlive({ members }: Pick<MembersResponse, 'members'>): number {
  return members.filter(({ state }) => state === 'alive').length;
}

function isSilent({ state }: Pick<Member, 'state'>): boolean {
  return state === 'suspect' || state === 'dead';
}

/**
 * Whether the node that made the report and the members that respond to that node are more than half of the members
 * that have not left.
 */
function reachesMajority(report: MembersResponse): boolean {
  return countAlive(report) > report.members.filter(isSilent).length;
}

/**
 * A cache of the hashes by which nodes are ordered for an affinity: enough for a few thousand authors who publish at
 * the same time.
 */
const scores = new LRUCache<string, string>({ max: 10_000, memoMethod: (text) => hash('sha256', text) });

/**
 * Returns the first node in the order of `affinity`. The order depends on the nodes' names, which are the same for
 * every process. Addresses are not: a node can have several.
 */
function firstFor(affinity: string, candidates: readonly KnownNode[]): KnownNode | undefined {
  let best: { readonly node: KnownNode; readonly score: string } | undefined;
  for (const node of candidates) {
    const score = node.name === undefined ? '' : scores.memo(`${node.name}\0${affinity}`);
    if (best === undefined || score > best.score) best = { node, score };
  }
  return best?.node;
}

/** Returns the origin of an http(s) URL; undefined for any other text. */
function httpOrigin(text: string): string | undefined {
  const url = URL.parse(text);
  return url !== null && (url.protocol === 'http:' || url.protocol === 'https:') ? url.origin : undefined;
}
