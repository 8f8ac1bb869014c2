import { type RelayEvent, renewMs } from '@grapevine/shared/contracts/cluster/relay.ts';
import type { Quota } from '@grapevine/shared/end-users/quota.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Timer } from '@grapevine/shared/ports/clock.ts';
import { LRUCache } from 'lru-cache';
import type { Added, OwnList, OwnListPorts } from './own-list.ts';
import { ShownMembers } from './shown-members.ts';

/** Milliseconds for a node to report a topic for the first time. */
const firstReportMs = 2 * renewMs;
/** The most BFFs whose last signal is remembered: as many as the lists that a node keeps. */
const maxSources = 1_024;

export interface Signal {
  readonly topic: string;
  /** The authenticated principal. */
  readonly author: string;
  readonly body: unknown;
}

/** A reader of one topic. */
export interface Watcher {
  onSignal?(signal: Signal): void;
  /** The shown members may have changed. */
  onMembers?(): void;
  onStop(): void;
}

export interface WatchedTopic {
  readonly shown: ShownMembers;
  /** The topic stays watched while it has any watchers, and for a few seconds more: clients that poll come back. */
  readonly watchers: Set<Watcher>;
}

interface Watch extends WatchedTopic {
  /** Frees the quota of the principal that was the first to read the topic. */
  readonly release: () => void;
  readonly entry: Added;
  readonly reported: PromiseWithResolvers<void>;
  isReported: boolean;
  readonly openedMs: number;
  isUsed: boolean;
}

/**
 * Receives the signals and members of all topics that clients of this BFF read, by one stream from one relay. Nothing
 * runs without readers.
 */
export class WatchedTopics {
  readonly #ports: Omit<OwnListPorts, 'onNodes'>;
  readonly #own: OwnList;
  readonly #quota: Quota;
  readonly #watches = new Map<string, Watch>();
  /**
   * The number of the last signal of each source. After a change of node, the new node may repeat signals that the old
   * node has sent.
   */
  readonly #lastSignals = new LRUCache<string, number>({ max: maxSources });
  #stream: { readonly node: string; readonly ended: AbortController } | undefined;
  #sweep: Timer | undefined;

  constructor(own: OwnList, quota: Quota, ports: Omit<OwnListPorts, 'onNodes'>) {
    this.#own = own;
    this.#quota = quota;
    this.#ports = ports;
  }

  /**
   * Resolves when a node sends the signals of the topic, and has reported its members. Throws `UNAVAILABLE`, and the
   * errors of the quota.
   */
  async open(topic: string, principal: string): Promise<WatchedTopic> {
    const watch = this.#watches.get(topic) ?? this.#watch(topic, principal);
    watch.isUsed = true;
    await watch.reported.promise;
    return watch;
  }

  /** Follows a node that works, if there are topics to watch. Must be called when the working nodes change. */
  chooseNode(): void {
    const nodes = this.#watches.size > 0 ? this.#own.workingNodes : [];
    if (this.#stream !== undefined && nodes.includes(this.#stream.node)) return;
    this.#endStream();
    const [node] = nodes;
    if (node === undefined) return;
    const { relays, source } = this.#ports;
    const ended = new AbortController();
    this.#stream = { node, ended };
    const take = (event: RelayEvent): void => {
      if (!ended.signal.aborted) this.#take(event);
    };
    void relays.follow(node, source, take, ended.signal).then(() => {
      if (!ended.signal.aborted) this.#own.suspect(node);
    });
  }

  stop(): void {
    this.#sweep?.close();
    this.#sweep = undefined;
    for (const [topic, watch] of this.#watches) {
      for (const watcher of watch.watchers) watcher.onStop();
      this.#drop(topic, watch);
    }
  }

  #watch(topic: string, principal: string): Watch {
    const release = this.#quota.take(principal);
    const watch: Watch = {
      release,
      shown: new ShownMembers(),
      watchers: new Set(),
      entry: this.#own.add({ topic }),
      reported: Promise.withResolvers(),
      isReported: false,
      openedMs: this.#ports.clock.monotonicMs(),
      isUsed: true,
    };
    this.#watches.set(topic, watch);
    watch.entry.confirmed.catch((error: unknown) => watch.isReported || this.#drop(topic, watch, error));
    this.chooseNode();
    this.#sweepLater();
    return watch;
  }

  /** Callers that still wait for the topic get `error`. */
  #drop(topic: string, watch: Watch, error: unknown = notReported()): void {
    if (this.#watches.get(topic) !== watch) return;
    this.#watches.delete(topic);
    watch.entry.remove();
    watch.release();
    watch.reported.reject(error);
    this.chooseNode();
  }

  #take(event: RelayEvent): void {
    const watch = this.#watches.get(event.topic);
    if (watch === undefined) return;
    if (event.type === 'members') {
      watch.shown.report(event);
      watch.isReported = true;
      watch.reported.resolve();
      for (const watcher of watch.watchers) watcher.onMembers?.();
    } else if (event.number > (this.#lastSignals.get(event.source) ?? 0)) {
      this.#lastSignals.set(event.source, event.number);
      const signal = { topic: event.topic, author: event.author, body: JSON.parse(event.body) };
      for (const watcher of watch.watchers) watcher.onSignal?.(signal);
    }
  }

  #endStream(): void {
    if (this.#stream === undefined) return;
    this.#stream.ended.abort();
    this.#stream = undefined;
    const nowMs = this.#ports.clock.monotonicMs();
    for (const { shown } of this.#watches.values()) shown.loseNode(nowMs);
  }

  #sweepLater(): void {
    this.#sweep ??= this.#ports.clock.setTimer(() => {
      this.#sweep = undefined;
      const nowMs = this.#ports.clock.monotonicMs();
      for (const [topic, watch] of this.#watches) {
        const { shown, watchers, isReported, isUsed, openedMs } = watch;
        if (shown.expire(nowMs)) for (const watcher of watchers) watcher.onMembers?.();
        const isOver = isReported ? !isUsed && watchers.size === 0 : nowMs - openedMs >= firstReportMs;
        watch.isUsed = watchers.size > 0;
        if (isOver) this.#drop(topic, watch);
      }
      if (this.#watches.size > 0) this.#sweepLater();
    }, renewMs);
  }
}

function notReported(): GrapevineError {
  return new GrapevineError('UNAVAILABLE', 'No node has reported the topic in time.', { retryAfterSeconds: 1 });
}
