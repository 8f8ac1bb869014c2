import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  deadLetterTopic,
  deliveryOf,
  isDeadLetterTopic,
  onlyGroupOf,
  repetitionOf,
} from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Logger } from 'pino';
import type { LogPosition } from '../../../log/log-position.ts';
import type { Now } from '../../../replication/core/ports.ts';
import { unlessCorrupted } from '../../../store/corruption.ts';
import type { KeyValueReader } from '../../../store/key-value.ts';
import type { OrderPosition } from '../../../views/postings.ts';
import type { Views } from '../../../views/views.ts';
import { GroupState } from '../../core/groups/group-state.ts';
import type { MessageReader } from '../../core/message.ts';
import type { Queues } from '../../core/queues.ts';
import { compareTokens, type Token } from '../../core/records/records.ts';
import type { WaitingReason } from '../../core/waiting/waiting-reason.ts';
import type { NewQueues } from './new-queues.ts';
import { costPerMessage, unsettledMessages } from './unsettled-messages.ts';

export interface BacklogFiguresParts {
  readonly driver: {
    readonly hasStarted: boolean;
    readonly queues: Pick<Queues, 'groups' | 'state' | 'ownerOf' | 'explain' | 'inFlight'>;
    now(): Now;
  };
  readonly newQueues: Pick<NewQueues, 'names'>;
  /** The origin of this node. */
  readonly origin: string;
  readonly store: KeyValueReader;
  readonly views: Pick<Views, 'entry' | 'topic'>;
  readonly reader: Pick<MessageReader, 'nextRunMs'>;
  readonly clock: Clock;
  readonly logger: Pick<Logger, 'warn'>;
}

/** What the groups of one node have to do, all together. */
export interface Backlogs {
  readonly groups: number;
  readonly unsettled: number;
  readonly inFlight: number;
  readonly deadLetters: number;
  /**
   * The longest time for which any message has been waiting for a worker. Messages of paused groups, and messages that
   * wait for a rate limit, do not count.
   */
  readonly oldestReadyMs: number;
}

/**
 * Time between two counts, in milliseconds. Prometheus usually reads metrics four times a minute, and several readers
 * share a count.
 */
const maxAgeMs = 10_000;
/**
 * Messages that one count reads, so that a long backlog takes at most a few hundredths of a core. Once this budget is
 * used up, each additional group is still counted up to `minCounted`.
 */
const maxCounted = 200_000;
const minCounted = 100;
/** Messages whose headers are read before other work of the node continues: about two milliseconds. */
const sliceSize = 128;
/** Groups that are counted before other work of the node continues, even if they have few messages. */
const sliceGroups = 8;
/**
 * Cron jobs of one group whose first run a count computes, each in about a millisecond. Additional cron jobs are
 * treated as due.
 */
const maxFirstRuns = 100;

/** The reasons for waiting that mean that a message is ready, and that the workers do not keep up with their group. */
const needsWorker: ReadonlySet<WaitingReason['kind']> = new Set(['no-worker', 'in-flight-limit', 'backlog']);

/** What the last count found at a group. */
interface Counted {
  readonly replay: Token;
  /**
   * When the group was first counted since its last replay. Messages from before then are no sign of trouble while
   * workers are processing them.
   */
  readonly sinceMs: number;
  readonly first: Waiting | undefined;
}

/** The first message of a group that waits only for a worker, with the time since which it has waited. */
interface Waiting extends LogPosition {
  readonly sinceMs: number;
}

const nothing: Backlogs = { groups: 0, unsettled: 0, inFlight: 0, deadLetters: 0, oldestReadyMs: 0 };

/** Counts the backlogs of the groups that this node delivers. */
export class BacklogFigures {
  readonly #parts: BacklogFiguresParts;
  #counted = new Map<string, Counted>();
  /**
   * Groups that had settled everything, with `#contentOf` at that time. Most groups are idle, and counting each would
   * read several segments.
   */
  readonly #finished = new Map<string, string>();
  #last = nothing;
  #countedAtMs = Number.NEGATIVE_INFINITY;
  #counting: Promise<void> | undefined;

  constructor(parts: BacklogFiguresParts) {
    this.#parts = parts;
  }

  /** Returns the last figures at once, and counts again in the background if they are old. */
  read(): Backlogs {
    const { driver, clock, logger } = this.#parts;
    if (driver.hasStarted && clock.monotonicMs() - this.#countedAtMs >= maxAgeMs && this.#counting === undefined) {
      this.count().catch((error: unknown) =>
        logger.warn({ err: error }, 'the backlogs of the groups were not counted'),
      );
    }
    return this.#last;
  }

  count(): Promise<void> {
    this.#counting ??= this.#count().finally(() => {
      this.#countedAtMs = this.#parts.clock.monotonicMs();
      this.#counting = undefined;
    });
    return this.#counting;
  }

  async #count(): Promise<void> {
    const { queues } = this.#parts.driver;
    const sums = { ...nothing };
    const counted = new Map<string, Counted>();
    let left = maxCounted;
    for (const group of new Set([...queues.groups(), ...this.#parts.newQueues.names()])) {
      const state = queues.state(group) ?? new GroupState(group);
      if (state.isRemoved || isDeadLetterTopic(group)) continue;
      if (queues.ownerOf(group) !== this.#parts.origin) continue;
      const unsettled = await this.#countOf(state, Math.max(minCounted, left / costPerMessage(state)));
      const dead = deadLetterTopic(group);
      const letters = queues.state(dead) ?? new GroupState(dead);
      const deadLetters = await this.#countOf(letters, Math.max(minCounted, left - unsettled));
      left -= unsettled * costPerMessage(state) + deadLetters;
      sums.groups++;
      sums.unsettled += unsettled;
      sums.deadLetters += deadLetters;
      sums.inFlight += queues.inFlight(group) ?? 0;
      const found = this.#look(state, unsettled > 0 ? await this.#firstReady(state) : undefined);
      counted.set(group, found);
      if (counted.size % sliceGroups === 0) await nextTurn();
      if (found.first !== undefined && !state.rules.isPaused) {
        const waitedMs = this.#parts.driver.now().wallMs - found.first.sinceMs;
        sums.oldestReadyMs = Math.max(sums.oldestReadyMs, waitedMs);
      }
    }
    this.#counted = counted;
    this.#last = sums;
  }

  async #countOf(state: GroupState, limit: number): Promise<number> {
    const content = this.#contentOf(state);
    if (this.#finished.get(state.group) === content) return 0;
    let count = 0;
    let looked = 0;
    for await (const { isSkipped } of unsettledMessages(this.#parts.store, state)) {
      if (isSkipped !== true) count++;
      if (++looked >= limit) return count;
    }
    if (count === 0) this.#finished.set(state.group, content);
    return count;
  }

  /** Returns a text that changes whenever the group may have got something to do. */
  #contentOf({ rules, replay }: GroupState): string {
    const digests = rules.topics.map((topic) => this.#parts.views.topic(topic)?.digest);
    return [replay.epoch, replay.counter, JSON.stringify(rules.filter), ...digests].join();
  }

  /**
   * Returns what to remember of a group. A message from before the group's first count, such as a replayed message, is
   * treated as waiting only from the count that first finds it at the front, not from its publication.
   */
  #look({ group, replay }: GroupState, ready: Waiting | undefined): Counted {
    const nowMs = this.#parts.driver.now().wallMs;
    const known = this.#counted.get(group);
    const last = known !== undefined && compareTokens(known.replay, replay) === 0 ? known : undefined;
    const sinceMs = last?.sinceMs ?? nowMs;
    if (ready === undefined || ready.sinceMs >= sinceMs) return { replay, sinceMs, first: ready };
    const isSame = last?.first?.origin === ready.origin && last.first.seq === ready.seq;
    return { replay, sinceMs, first: isSame ? last.first : { ...ready, sinceMs: nowMs } };
  }

  async #firstReady(state: GroupState): Promise<Waiting | undefined> {
    const { driver, store } = this.#parts;
    let looked = 0;
    const firstRuns = { left: maxFirstRuns };
    for await (const message of unsettledMessages(store, state)) {
      const now = driver.now();
      const reason = driver.queues.explain(state.group, message, now);
      // The messages after this message wait for the same limit.
      if (reason?.kind === 'rate-limit') return undefined;
      // A group without workers is not in memory, so `explain` returns no reason for its messages.
      if (message.isSkipped !== true && (reason === undefined || needsWorker.has(reason.kind))) {
        const sinceMs = this.#readyAtMs(state, message, firstRuns);
        if (sinceMs < now.wallMs) return { origin: message.origin, seq: message.seq, sinceMs };
      }
      if (++looked >= maxCounted / costPerMessage(state)) break;
      if (looked % sliceSize === 0) await nextTurn();
    }
    return undefined;
  }

  /** Returns the time from which a message can be delivered; infinite if it is meant for another group. */
  #readyAtMs(state: GroupState, message: OrderPosition, firstRuns: { left: number }): number {
    const { views, reader } = this.#parts;
    const publishedMs = hlcMs(message.hlc);
    const headers = unlessCorrupted(() => views.entry(message.origin, message.seq))?.entry.headers ?? {};
    if ((onlyGroupOf(headers) ?? state.group) !== state.group) return Number.POSITIVE_INFINITY;
    const fromMs = Math.max(publishedMs, deliveryOf(headers, publishedMs).deliverAtMs);
    const failure = state.failure(message);
    if (failure !== undefined) return Math.max(fromMs, failure.retryAtMs);
    const repetition = repetitionOf(headers);
    if (repetition === undefined || firstRuns.left-- <= 0) return fromMs;
    const firstMs = reader.nextRunMs(repetition, fromMs);
    return Number.isFinite(firstMs) ? firstMs : fromMs;
  }
}
