import type { Readable } from 'node:stream';
import { covers, decodeToken, type Vector } from '../contracts/consistency-token.ts';
import { type ChangesEvent, changesEventSchema } from '../contracts/node-api.ts';
import { operations } from '../contracts/operations.ts';
import { GrapevineError } from '../errors/grapevine-error.ts';
import type { Stoppable } from '../process/lifecycle.ts';
import type { Caller } from './caller.ts';
import type { ClusterCalls } from './cluster-calls.ts';
import { parseEventStream } from './event-stream.ts';
import { openSomewhere } from './message-stream.ts';
import type { OwnWrites } from './own-writes.ts';
import { pause } from './pause.ts';

/** Topics whose digests are tracked, about 200 bytes each. If there are more, all are dropped, which invalidates cached responses. */
const maxTopics = 20_000;
/** Milliseconds before the next attempt to open a stream. */
const retryMs = 250;
/** Milliseconds after which an unused stream is closed. Opening it again costs as much as a few events. */
const unusedMs = 3_000;

/** The state of a topic, and of the node that responded, from which a cached response was built. */
export interface TopicState {
  readonly topic: string;
  readonly digest: string;
  /** Covers everything in the response. */
  readonly vector: Vector;
  /** `ClusterClient.writes` from before the read. */
  readonly writes: number;
}

/**
 * Follows the changes of one node, so that responses about a topic can be cached exactly until the topic changes. While no node is followed,
 * every cached response is invalid. After a change of node, the current state of the new node decides.
 *
 * Follows no node while there are neither watches nor questions about cached responses: under load, nodes send up to 200 events per second, and a
 * service that only publishes needs none of them.
 */
export class TopicChanges implements Stoppable {
  readonly name = 'topic changes';
  readonly #calls: ClusterCalls;
  readonly #writes: OwnWrites;
  readonly #caller: Caller;
  readonly #ended = new AbortController();
  readonly #watches = new Set<TopicWatch>();
  readonly #unusedMs: number;
  readonly #running: Promise<void>;
  /** Whether `stands` was called recently. */
  #wasAsked = false;
  /** Begins to follow a node, if that waits until somebody needs it. */
  #begin: () => void = () => undefined;
  /** Digests of the topics that have changed since `#floor`. */
  readonly #digests = new Map<string, string>();
  /** State of the followed node since which `#digests` contains all changes; undefined while no node is followed. */
  #floor: Vector | undefined;
  #token = '';

  /** `closesAfterMs`: time after which an unused stream is closed. */
  constructor(calls: ClusterCalls, writes: OwnWrites, closesAfterMs = unusedMs) {
    this.#calls = calls;
    this.#writes = writes;
    this.#unusedMs = closesAfterMs;
    const { subject } = calls.self.identity;
    this.#caller = { identity: { subject, scopes: ['messages:read'] }, signal: this.#ended.signal };
    this.#running = this.#follow();
  }

  /** Whether `stop` was called, so that long polls should end. */
  get stopped(): boolean {
    return this.#ended.signal.aborted;
  }

  /** Whether a node is being followed right now. */
  get live(): boolean {
    return this.#floor !== undefined;
  }

  /** Covers all changes received so far; undefined while no node is followed. */
  get token(): string | undefined {
    return this.live ? this.#token : undefined;
  }

  /** Whether the topic has not changed, according to the events of the followed node, and to this service's own writes, which it may not have yet. */
  stands({ topic, digest, vector, writes }: TopicState): boolean {
    this.#wasAsked = true;
    this.#begin();
    if (this.#floor === undefined || this.#writes.hasSince(topic, writes)) return false;
    const latest = this.#digests.get(topic);
    // The topic has not changed since the floor, so a response that covers the floor is current.
    return latest === undefined ? covers(vector, this.#floor) : latest === digest;
  }

  /** Watches `topics` for changes; an empty set means all topics. The caller must dispose the watch. */
  watch(topics: ReadonlySet<string>): TopicWatch {
    const watch = new TopicWatch(topics, () => this.#watches.delete(watch));
    this.#watches.add(watch);
    this.#begin();
    return watch;
  }

  async stop(): Promise<void> {
    this.#ended.abort();
    this.#begin();
    await this.#running;
  }

  async #follow(): Promise<void> {
    const { signal } = this.#ended;
    while (!signal.aborted) {
      if (!this.#isNeeded) await this.#untilNeeded();
      if (signal.aborted) return;
      const unused = new AbortController();
      const timer = setInterval(() => {
        if (!this.#isNeeded) unused.abort();
        this.#wasAsked = false;
      }, this.#unusedMs);
      const either = AbortSignal.any([signal, unused.signal]);
      try {
        const body = await openSomewhere(this.#calls, this.#caller, operations.changes.path, either);
        await this.#read(body);
      } catch (error) {
        if (!(error instanceof GrapevineError) && !either.aborted) throw error;
      } finally {
        clearInterval(timer);
      }
      this.#floor = undefined;
      // Changes may be missed from now on, so all waiting requests must check by themselves.
      for (const watch of this.#watches) watch.note();
      await pause(retryMs, either);
    }
  }

  get #isNeeded(): boolean {
    return this.#wasAsked || this.#watches.size > 0;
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

  #take({ token, topics }: ChangesEvent): void {
    this.#token = token;
    const vector = decodeToken(token);
    // After logs were closed, a vector no longer names them, so new responses would not cover the floor.
    const isComparable = this.#floor !== undefined && covers(vector, this.#floor);
    if (!isComparable || this.#digests.size + topics.length > maxTopics) {
      this.#digests.clear();
      this.#floor = vector;
      // Their topics may have changed before the node was followed.
      for (const watch of this.#watches) watch.note();
    } else {
      for (const { name, digest } of topics) this.#digests.set(name, digest);
    }
    const names = topics.map(({ name }) => name);
    for (const watch of this.#watches) watch.note(names);
  }
}

/** Records whether topics have changed since the watch was created or `changed` last resolved. */
export class TopicWatch implements Disposable {
  readonly #topics: ReadonlySet<string>;
  readonly #onClose: () => void;
  #changed = false;
  #wake: (() => void) | undefined;

  constructor(topics: ReadonlySet<string>, onClose: () => void) {
    this.#topics = topics;
    this.#onClose = onClose;
  }

  /** Resolves at the next change, or immediately if there was one already; at the latest after `timeoutMs` or when `signal` is aborted. */
  async changed(timeoutMs: number, signal: AbortSignal | undefined): Promise<void> {
    const waited = new AbortController();
    this.#wake = () => waited.abort();
    if (!this.#changed) {
      await pause(timeoutMs, signal === undefined ? waited.signal : AbortSignal.any([signal, waited.signal]));
    }
    this.#wake = undefined;
    this.#changed = false;
  }

  /** Records a change of `topics`, or of unknown topics if it is undefined. */
  note(topics?: readonly string[]): void {
    const concerns =
      topics === undefined ||
      (this.#topics.size === 0 ? topics.length > 0 : topics.some((name) => this.#topics.has(name)));
    if (!concerns) return;
    this.#changed = true;
    this.#wake?.();
  }

  [Symbol.dispose](): void {
    this.#onClose();
  }
}
