import type { Readable } from 'node:stream';
import { type ChangesEvent, changesEventSchema } from '@grapevine/shared/contracts/node-api.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { covers, decodeToken, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { repeat } from '@grapevine/shared/ports/clock.ts';
import type { Stoppable } from '@grapevine/shared/process/lifecycle.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import type { Caller } from '../caller.ts';
import type { ClusterCalls } from '../nodes/cluster-calls.ts';
import { parseEventStream } from './event-stream.ts';
import { openSomewhere } from './message-stream.ts';
import type { OwnWrites } from './own-writes.ts';

/**
 * Topics whose digests are tracked, about 200 bytes each. If there are more, all are dropped, which invalidates cached
 * responses.
 */
const maxTopics = 20_000;
/** Milliseconds before the next attempt to open a stream. */
const retryMs = 250;
/** Milliseconds after which an unused stream is closed. Opening it again costs as much as a few events. */
const unusedMs = 3_000;

/**
 * The state from which a cached response was built: the digest of its topic, and the position of the node that
 * responded.
 */
export interface TopicState {
  readonly topic: string;
  readonly digest: string;
  /** Covers everything in the response. */
  readonly vector: Vector;
  /** `ClusterClient.writes` from before the read. */
  readonly writes: number;
}

/** How far the followed node has reported its changes. */
export interface FeedPosition {
  readonly token: string;
  readonly vector: Vector;
  /**
   * The vector of the last event without `isComplete`. Since then, every change of a topic has also changed its digest.
   */
  readonly completeFrom: Vector;
}

/**
 * Follows the changes of one node, so that responses about a topic can be cached exactly until the topic changes. While
 * no node is followed, every cached response is invalid. After a change of node, the current state of the new node
 * decides.
 *
 * The BFF follows nodes only while cached responses are being checked. Under load, nodes send up to 200 events per
 * second, and a service that only publishes needs none of these events.
 */
export class TopicChanges implements Stoppable {
  readonly name = 'topic changes';
  readonly #calls: ClusterCalls;
  readonly #writes: OwnWrites;
  readonly #caller: Caller;
  readonly #ended = new AbortController();
  readonly #unusedMs: number;
  readonly #running: Promise<void>;
  /** Whether `need` was called since the last check for an unused stream. */
  #wasAsked = false;
  /** Ends the wait of `#untilNeeded`, so that a node is followed again. */
  #begin: () => void = () => undefined;
  /** Digests of the topics that have changed since `#floor`. */
  readonly #digests = new Map<string, string>();
  /** State of the followed node since which `#digests` contains all changes; undefined while no node is followed. */
  #floor: Vector | undefined;
  #floorAtMs = 0;
  #position: FeedPosition | undefined;

  /** `closesAfterMs`: time after which an unused stream is closed. */
  constructor(calls: ClusterCalls, writes: OwnWrites, closesAfterMs = unusedMs) {
    this.#calls = calls;
    this.#writes = writes;
    this.#unusedMs = closesAfterMs;
    const { subject } = calls.self.identity;
    this.#caller = { identity: { subject, scopes: ['messages:read'] }, signal: this.#ended.signal };
    this.#running = this.#follow();
  }

  /** Whether a node is being followed right now. */
  get live(): boolean {
    return this.#floor !== undefined;
  }

  /**
   * The monotonic time since which the changes of the followed node are known. An expiry advances no vector, so
   * `stands` misses what that node has expired earlier.
   */
  get knownSinceMs(): number {
    return this.#floorAtMs;
  }

  /** Follows a node from now on, until neither this method nor `stands` is called for a while. */
  need(): void {
    this.#wasAsked = true;
    this.#begin();
  }

  /**
   * Whether a cached response is still current: the followed node has reported no change of its topic, and this service
   * has not written to the topic since. The service's own writes are checked separately, because the followed node may
   * not have them yet.
   */
  stands({ topic, digest, vector, writes }: TopicState): boolean {
    this.need();
    if (this.#floor === undefined || this.#writes.hasSince(topic, writes)) return false;
    const latest = this.#digests.get(topic);
    // The topic has not changed since `#floor`, so a response whose vector covers `#floor` is current.
    return latest === undefined ? covers(vector, this.#floor) : latest === digest;
  }

  /**
   * Returns the position of the followed node, if a read at that position would return the same as the reads of
   * `states`. `stands` must be true for all `states`. The position's token then covers the tokens of these reads, and
   * can replace those tokens.
   */
  positionOf(states: readonly TopicState[]): FeedPosition | undefined {
    const position = this.#position;
    if (position === undefined) return undefined;
    // A read from before `completeFrom` can show a message that an erasure has hidden since. A read from after the
    // position can have messages that the position does not cover.
    const isBetween = ({ vector }: TopicState): boolean =>
      covers(vector, position.completeFrom) && covers(position.vector, vector);
    return states.every(isBetween) ? position : undefined;
  }

  async stop(): Promise<void> {
    this.#ended.abort();
    this.#begin();
    await this.#running;
  }

  async #follow(): Promise<void> {
    const { signal } = this.#ended;
    while (!signal.aborted) {
      if (!this.#wasAsked) await this.#untilNeeded();
      if (signal.aborted) return;
      const unused = new AbortController();
      const closeIfUnused = (): void => {
        if (!this.#wasAsked) unused.abort();
        this.#wasAsked = false;
      };
      const timer = repeat(this.#calls.clock, closeIfUnused, this.#unusedMs);
      const either = AbortSignal.any([signal, unused.signal]);
      try {
        const body = await openSomewhere(this.#calls, this.#caller, operations.changes.path, either);
        await this.#read(body);
      } catch (error) {
        if (!(error instanceof GrapevineError) && !either.aborted) throw error;
      } finally {
        timer.close();
      }
      this.#floor = undefined;
      await pause(retryMs, either, this.#calls.clock);
    }
  }

  /** Resolves when somebody needs changes, or after `stop`. */
  #untilNeeded(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#begin = resolve;
    return promise;
  }

  async #read(body: Readable): Promise<void> {
    try {
      for await (const { event, data } of parseEventStream(body)) {
        if (event === 'changes') this.#take(changesEventSchema.parse(JSON.parse(data)));
      }
    } catch {
      // After a broken connection or an invalid event, another node is followed.
    } finally {
      body.destroy();
    }
  }

  #take({ token, topics, isComplete }: ChangesEvent): void {
    const vector = decodeToken(token);
    // After logs were closed, a vector no longer names these logs, so new responses would not cover `#floor`.
    const isComparable = this.#floor !== undefined && covers(vector, this.#floor);
    const previous = isComparable && isComplete === true ? this.#position : undefined;
    this.#position = { token, vector, completeFrom: previous?.completeFrom ?? vector };
    if (!isComparable || this.#digests.size + topics.length > maxTopics) {
      this.#digests.clear();
      this.#floor = vector;
      this.#floorAtMs = this.#calls.clock.monotonicMs();
    } else {
      for (const { name, digest } of topics) this.#digests.set(name, digest);
    }
  }
}
