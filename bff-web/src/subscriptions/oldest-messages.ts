import { setTimeout as delay } from 'node:timers/promises';
import type { Caller } from '@grapevine/bff-core/cluster-client/caller.ts';
import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import { Reader } from '@grapevine/bff-core/cluster-client/streams/reader.ts';
import type { TopicChanges, TopicState } from '@grapevine/bff-core/cluster-client/streams/topic-changes.ts';
import type { Quotas } from '@grapevine/bff-core/quotas/quotas.ts';
import { decodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { hlcHexMs } from '@grapevine/shared/log/hlc.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';

/** Time between two rounds, in milliseconds. Nodes erase expired messages once a second. */
const roundMs = 1_000;
/** Reads in one round, and how many run at a time. After a change of node, all topics are due at once. */
const readsPerRound = 500;
const concurrentReads = 4;
/**
 * A topic that changes is read again after this fraction of the age of its oldest message, and at least once a minute.
 * Most changes are publishes, and the body of an old message may have to come from the archive.
 */
const pausePerAge = 1 / 20;
const maxPauseMs = 60_000;
/**
 * A new feed of changes does not report earlier expiries, so all topics are read once more this long after its start.
 * By then, the other nodes have erased the same messages.
 */
const recheckAfterMs = 30_000;

/** The oldest message of a topic. Both members are null if it has none. */
export interface OldestMessage {
  readonly id: string | null;
  readonly createdAtMs: number | null;
}

const none: OldestMessage = { id: null, createdAtMs: null };

interface Watch {
  /** Undefined until it has been read. */
  oldest: OldestMessage | undefined;
  /** The topic at the time of that read. */
  state: Omit<TopicState, 'writes'> | undefined;
  /** When that read began. */
  readAtMs: number;
  notBeforeMs: number;
  /** One listener per subscription. */
  readonly listeners: Set<() => void>;
}

export interface OldestMessagesParts {
  readonly cluster: Pick<ClusterClient, 'messages' | 'writes'>;
  readonly changes: Pick<TopicChanges, 'stands' | 'need' | 'knownSinceMs'>;
  readonly quotas: Pick<Quotas, 'subscribeAs'>;
  readonly clock: Clock;
}

/**
 * Tells subscribers where topics begin, so that they can drop their copies of expired messages. All subscribers of a
 * topic share one read, which is repeated only if the topic may have changed.
 */
export class OldestMessages {
  readonly #parts: OldestMessagesParts;
  readonly #reader: Identity;
  /** By topic. The topic that was read last comes last. */
  readonly #watches = new Map<string, Watch>();
  #isRunning = false;

  /** `name` is the principal as which topics are read. */
  constructor(parts: OldestMessagesParts, name: string) {
    this.#parts = parts;
    this.#reader = { subject: name, scopes: ['messages:read'] };
  }

  /**
   * Yields the oldest message of a topic, and yields again whenever another message becomes the oldest. A slow consumer
   * gets only the latest. A topic that the caller may not read appears empty. Throws `RATE_LIMITED` if an end user has
   * too many subscriptions.
   */
  follow({ identity, signal }: Caller, topic: string): Reader<OldestMessage> {
    const release = this.#parts.quotas.subscribeAs(identity);
    const watch = topicAccess(identity, 'messages:read').allows(topic) ? this.#watchOf(topic) : newWatch(none);
    let sent: OldestMessage | undefined;
    const take = (): OldestMessage | undefined => {
      if (watch.oldest?.id === sent?.id) return undefined;
      sent = watch.oldest;
      return sent;
    };
    const listener = (): void => reader.wake();
    const end = (): void => {
      watch.listeners.delete(listener);
      if (watch.listeners.size === 0 && this.#watches.get(topic) === watch) this.#watches.delete(topic);
      release();
    };
    watch.listeners.add(listener);
    const reader = new Reader(take, end, signal);
    return reader;
  }

  #watchOf(topic: string): Watch {
    const watch = this.#watches.getOrInsertComputed(topic, () => newWatch(undefined));
    if (!this.#isRunning) void this.#run();
    return watch;
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#watches.size > 0) {
      const due = this.#watches.entries().filter(([, watch]) => this.#isDue(watch));
      const round = due.take(readsPerRound).toArray().values();
      const readAll = async (): Promise<void> => {
        for (const [topic, watch] of round) await this.#read(topic, watch);
      };
      await Promise.all(Array.from({ length: concurrentReads }, readAll));
      await delay(roundMs, undefined, { ref: false });
    }
    this.#isRunning = false;
  }

  #isDue({ state, readAtMs, notBeforeMs }: Watch): boolean {
    const { changes, cluster, clock } = this.#parts;
    // This service's writes need no special handling: the node reports them like all other changes, and soon enough.
    const stands = state !== undefined && changes.stands({ ...state, writes: cluster.writes });
    const nowMs = clock.monotonicMs();
    const recheckAtMs = changes.knownSinceMs + recheckAfterMs;
    const needsRecheck = readAtMs < recheckAtMs && recheckAtMs <= nowMs;
    return (!stands || needsRecheck) && nowMs >= notBeforeMs;
  }

  async #read(topic: string, watch: Watch): Promise<void> {
    const { cluster, changes, clock } = this.#parts;
    if (this.#watches.get(topic) !== watch) return;
    // Otherwise the feed would close during a slow round, and the next feed would cause another such round.
    changes.need();
    this.#watches.delete(topic);
    this.#watches.set(topic, watch);
    const startedMs = clock.monotonicMs();
    try {
      const page = await cluster.messages({ identity: this.#reader }, topic, { limit: 1, direction: 'forward' });
      const [first] = page.items;
      watch.oldest = first === undefined ? none : { id: first.id, createdAtMs: hlcHexMs(first.hlc) };
      watch.state = { topic, digest: page.topic.digest, vector: decodeToken(page.token) };
      watch.readAtMs = startedMs;
    } catch (error) {
      // A later round tries again. Subscribers learn of outages from their subscriptions to messages.
      if (!(error instanceof GrapevineError)) throw error;
    }
    const ageMs = clock.wallMs() - (watch.oldest?.createdAtMs ?? Number.POSITIVE_INFINITY);
    watch.notBeforeMs = clock.monotonicMs() + Math.min(maxPauseMs, Math.max(0, ageMs * pausePerAge));
    for (const listener of watch.listeners) listener();
  }
}

function newWatch(oldest: OldestMessage | undefined): Watch {
  return { oldest, state: undefined, readAtMs: 0, notBeforeMs: 0, listeners: new Set() };
}
