import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Fork, Member, SignedHeadJson } from '@grapevine/shared/contracts/node-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { SignedHead } from '@grapevine/shared/log/head.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { LRUCache } from 'lru-cache';
import type { Logger } from 'pino';
import type { Task } from '../../background/scheduler.ts';
import { DataCorruption } from '../../store/corruption.ts';
import type { LogStore } from '../../store/log-store.ts';
import type { LogChecks } from '../../store/stored-log.ts';
import { ProvenTree } from '../corruption/proven-tree.ts';
import type { FoundFork, PeerTree } from './find-fork.ts';
import { findForkAt } from './find-fork-at.ts';
import { endFork, listForks, noteFork, openForks } from './fork-log.ts';
import { forkToJson } from './signed-head.ts';

/** The API of one peer. Every call fails after its deadline. */
export interface PeerHistory {
  /** The peer's root. Equal roots mean equal content. */
  root(): Promise<string>;
  heads(): Promise<{ readonly heads: readonly SignedHeadJson[] }>;
  treeOf(origin: string): PeerTree;
}

/** The node whose logs are compared with the logs of its peers. */
interface WatchedNode {
  readonly name: string;
  readonly log: Pick<LogStore, 'tree'>;
  /** The other members, including members that are down. */
  readonly roster: { readonly names: readonly string[] };
  head(origin: string): SignedHead | undefined;
  members(): readonly Member[];
  root(): { readonly root: string };
  suspect(corruption: DataCorruption): void;
}

export interface ForkWatchParts {
  readonly node: WatchedNode;
  readonly store: Pick<LogStore, 'flushed' | 'maintain'>;
  readonly checks: LogChecks;
  readonly historyOf: (peer: Member) => PeerHistory;
  /** Milliseconds between comparisons with a random peer. */
  readonly intervalMs: number;
  readonly random: Random;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called each time a fork is seen, after it has been recorded. */
  readonly onFork: (fork: Fork) => void;
}

/** The result of a comparison with one peer. */
interface Findings {
  readonly found: FoundFork[];
  /** By origin, why a log could not be compared. */
  readonly failures: Map<string, GrapevineError>;
}

/** Milliseconds between checks for new or suspected peers. */
const checkIntervalMs = 1_000;
/** Minimum time between two comparisons with the same peer, in milliseconds, even if it is suspected. */
const minIntervalMs = 5_000;
/** Suspected peers that wait for a comparison. Additional suspects are compared in their turn. */
const maxSuspects = 256;
/** The most peer processes in `#comparedMs`. That is more than a node compares its logs with in an hour. */
const maxRemembered = 4_096;

/**
 * Compares this node's logs with the logs of its peers: with each new peer, with suspected peers, and from time to time
 * with a random peer and with a peer that has a fork. If the roots are equal, that one request is enough. Forks are
 * recorded on disk as evidence. Corrupted data is not mistaken for a fork, because both sides must prove their trees.
 */
export class ForkWatch implements Task {
  readonly name = 'comparing logs with those of peers';
  readonly everyMs = checkIntervalMs;
  /** Forks that are open, forks found since the start, and comparisons with a peer by their result. */
  readonly counts = { open: 0, found: 0, comparisons: { agreed: 0, forked: 0, failed: 0 } };
  readonly #parts: ForkWatchParts;
  /** Origins of peers that may have a fork or corruption. */
  readonly #suspects = new Set<string>();
  /** When each process of a peer was last compared. */
  readonly #comparedMs = new LRUCache<string, number>({ max: maxRemembered });
  #nextRandomMs = Number.NEGATIVE_INFINITY;

  constructor(parts: ForkWatchParts) {
    this.#parts = parts;
    this.#count();
  }

  /** Reports that the peer with this origin sent something that only a fork or corruption explains. */
  suspect(origin: string): void {
    if (this.#suspects.size < maxSuspects) this.#suspects.add(origin);
  }

  /** Every recorded fork, open forks first. */
  list(): Fork[] {
    return listForks(this.#parts.store.flushed);
  }

  /**
   * Compares with `peer` now and records the result. Throws `UNAVAILABLE` or `UPSTREAM_FAILED` if the peer cannot be
   * reached or contradicts itself, and `DataCorruption` if this node's own tree is inconsistent.
   */
  async compareWith(peer: Member): Promise<readonly FoundFork[]> {
    const { clock, historyOf } = this.#parts;
    this.#comparedMs.set(processOf(peer), clock.monotonicMs());
    const findings = await this.#compareLogs(peer, historyOf(peer));
    await this.#record(peer, findings);
    const failures = [...findings.failures.values()];
    // Corruption comes first, because only its report starts a repair.
    const failure = failures.find((one) => one instanceof DataCorruption) ?? failures[0];
    if (failure !== undefined) throw failure;
    return findings.found;
  }

  /**
   * A log that cannot be compared, for example because one side has pruned it, must not hide the fork of another log.
   */
  async #compareLogs(peer: Member, history: PeerHistory): Promise<Findings> {
    const { node, checks } = this.#parts;
    const findings: Findings = { found: [], failures: new Map() };
    if ((await history.root()) === node.root().root) return findings;
    const { heads } = await history.heads();
    for (const head of heads) {
      const own = node.head(head.origin);
      if (own === undefined) continue;
      try {
        const tree = new ProvenTree(node.log.tree(head.origin), own, checks.hash);
        const fork = await findForkAt(peer, tree, head, history.treeOf(head.origin), checks);
        if (fork !== undefined) findings.found.push(fork);
      } catch (error) {
        if (!(error instanceof GrapevineError) || error.code === 'UNAVAILABLE') throw error;
        findings.failures.set(head.origin, error);
      }
      await nextTurn();
    }
    return findings;
  }

  /** Marks forks of `origin` from entry `seq` on as resolved, because this node has replaced its branch. */
  async overcome(origin: string, seq: number): Promise<void> {
    await this.#end((fork) => fork.origin === origin && fork.seq >= seq);
  }

  async #end(isResolved: (fork: Fork) => boolean): Promise<void> {
    const { store, clock } = this.#parts;
    await store.maintain((batch) => {
      for (const fork of openForks(batch)) if (isResolved(fork)) endFork(batch, fork, clock.wallMs());
    });
    this.#count();
  }

  /**
   * Ends the forks with former members, which no comparison can resolve. If a current member has such a branch, the
   * fork is found again.
   */
  async #endWithRemovedPeers(): Promise<void> {
    const { node, store, logger } = this.#parts;
    if (this.counts.open === 0) return;
    const { names } = node.roster;
    const isResolved = ({ peer }: Fork): boolean => !names.includes(peer);
    try {
      if (openForks(store.flushed).some(isResolved)) await this.#end(isResolved);
    } catch (error) {
      logger.debug({ err: error }, 'the end of a fork was not saved');
    }
  }

  /** Compares with the peers that are due. */
  async step(stop: AbortSignal): Promise<undefined> {
    const { clock, intervalMs } = this.#parts;
    await this.#endWithRemovedPeers();
    const peers = this.#reachable();
    const nowMs = clock.monotonicMs();
    const due = peers.filter((peer) => this.#isDue(peer, nowMs));
    if (due.length === 0 && nowMs >= this.#nextRandomMs) {
      const forked = this.#forked(peers);
      due.push(...this.#pickRandom(forked), ...this.#pickRandom(peers.filter((peer) => !forked.includes(peer))));
    }
    for (const peer of due) {
      if (stop.aborted) return;
      this.#suspects.delete(peer.origin);
      await this.#tryCompare(peer);
      this.#nextRandomMs = clock.monotonicMs() + intervalMs * (0.5 + this.#parts.random.float());
    }
  }

  #reachable(): Member[] {
    const { node } = this.#parts;
    const isPeer = ({ name, state }: Member): boolean =>
      name !== node.name && (state === 'alive' || state === 'suspect');
    return node.members().filter(isPeer);
  }

  #isDue(peer: Member, nowMs: number): boolean {
    const comparedMs = this.#comparedMs.get(processOf(peer));
    return comparedMs === undefined || (this.#suspects.has(peer.origin) && nowMs - comparedMs >= minIntervalMs);
  }

  /**
   * Returns the peers with open forks. Only a comparison with these peers shows that an operator has resolved a fork.
   */
  #forked(peers: readonly Member[]): readonly Member[] {
    if (this.counts.open === 0) return [];
    const names = new Set(openForks(this.#parts.store.flushed).map(({ peer }) => peer));
    return peers.filter(({ name }) => names.has(name));
  }

  #pickRandom(peers: readonly Member[]): readonly Member[] {
    const chosen = peers[this.#parts.random.below(Math.max(1, peers.length))];
    return chosen === undefined ? [] : [chosen];
  }

  async #tryCompare(peer: Member): Promise<void> {
    const { logger, node } = this.#parts;
    try {
      const forks = await this.compareWith(peer);
      this.counts.comparisons[forks.length === 0 ? 'agreed' : 'forked'] += 1;
    } catch (error) {
      this.counts.comparisons.failed += 1;
      if (error instanceof DataCorruption) node.suspect(error);
      else logger.info({ peer: peer.name, reason: String(error) }, 'could not compare with a peer');
    }
  }

  /** Records the forks found at a peer, and marks forks that it showed earlier as resolved. */
  async #record(peer: Member, { found, failures }: Findings): Promise<void> {
    const { store, clock, logger, onFork } = this.#parts;
    const nowMs = clock.wallMs();
    const isResolved = (fork: Fork): boolean =>
      fork.peer === peer.name &&
      !failures.has(fork.origin) &&
      !found.some(({ origin, seq }) => origin === fork.origin && seq === fork.seq);
    if (found.length === 0 && this.counts.open === 0) return;
    const before = new Set(openForks(store.flushed).map(({ own, other }) => own.id + other.id));
    const noted = await store.maintain((batch) => {
      for (const fork of openForks(batch)) if (isResolved(fork)) endFork(batch, fork, nowMs);
      return found.map((fork) => noteFork(batch, forkToJson(fork, peer.name, nowMs)));
    });
    this.#count();
    for (const fork of noted) {
      if (fork === undefined)
        logger.error({ peer: peer.name }, 'found a fork, but the limit for recorded forks is reached');
      else this.#report(fork, before.has(fork.own.id + fork.other.id));
      if (fork !== undefined) onFork(fork);
    }
  }

  #report({ origin, seq, peer, own, other }: Fork, isKnown: boolean): void {
    if (isKnown) return;
    this.counts.found += 1;
    const details = { origin, seq, peer, ownId: own.id, otherId: other.id };
    this.#parts.logger.error(details, 'found a fork: a peer has another branch of this log, also signed by its origin');
  }

  #count(): void {
    this.counts.open = openForks(this.#parts.store.flushed).length;
  }
}

/** Identifies one process of a peer. After a restart its data may differ. */
function processOf({ name, origin, bootEpoch }: Member): string {
  return `${name} ${origin} ${bootEpoch}`;
}
