import type { ServerResponse } from 'node:http';
import { streamKeepAliveMs } from '@grapevine/shared/contracts/node-api.ts';
import { decodeToken, encodeToken, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { erasuresTopic } from '@grapevine/shared/log/internal-topics.ts';
import { type Clock, repeat, type Timer } from '@grapevine/shared/ports/clock.ts';
import type { ClusterNode } from '../../node/cluster-node.ts';
import { DataCorruption } from '../../store/corruption.ts';
import { type ReadableViews, readableViews } from '../../views/reading/readable-views.ts';
import type { CompleteEntry, StoredEntry } from '../../views/stored-entry.ts';
import { EventStream, type StreamContent, type StreamPage } from './event-stream.ts';
import { erasureParts, expiredPart, messageParts } from './stream-format.ts';

/**
 * Number of entries that are read in one round for all streams together, and per stream. A round of short messages
 * takes a few milliseconds.
 */
const roundItems = 1_024;
const maxPageItems = 512;
const minPageItems = 32;

/**
 * All open event streams of a node. A stream only has a position in the logs, and messages are read from the store. So
 * a slow reader costs no memory and loses nothing. Streams are served in rounds, one page each, and the event loop runs
 * between rounds: readers that catch up cannot delay publishes. Readers at the same position share one read.
 */
export class StreamHub {
  readonly #service: Pick<ClusterNode, 'bodies' | 'views' | 'onCommit' | 'suspect'>;
  readonly #maxStreams: number;
  readonly #streams = new Set<EventStream>();
  /**
   * The streams of the messages of one topic, by its name. All other streams are under `undefined`, and every commit
   * wakes those streams.
   */
  readonly #byTopic = new Map<string | undefined, Set<EventStream>>();
  /** Streams that may have something to read. */
  readonly #awake = new Set<EventStream>();
  /** Streams whose next message is being fetched from the archive. */
  readonly #fetching = new Set<EventStream>();
  readonly #unsubscribe: readonly (() => void)[];
  readonly #heartbeat: Pick<Timer, 'close'>;
  #roundScheduled = false;

  constructor(
    service: Pick<ClusterNode, 'bodies' | 'views' | 'onCommit' | 'suspect'>,
    clock: Clock,
    maxStreams = Number.POSITIVE_INFINITY,
  ) {
    this.#service = service;
    this.#maxStreams = maxStreams;
    this.#unsubscribe = [
      service.onCommit(() => this.#wake(this.#byTopic.get(undefined))),
      service.views.onTopics((topics) => {
        for (const { name } of topics) this.#wake(this.#byTopic.get(name));
      }),
    ];
    this.#heartbeat = repeat(clock, () => this.beat(), streamKeepAliveMs);
  }

  /** Number of open streams. */
  get size(): number {
    return this.#streams.size;
  }

  /**
   * Sends the messages or erasures of `topic` (or of all topics if undefined) that `since` does not cover and `access`
   * allows, and then new items until the client disconnects. With `newestPerKey`, sends only messages that are the
   * newest of their key at that time. Throws `OVERLOADED` if too many streams are open.
   */
  open(response: ServerResponse, content: StreamContent, since: Vector): void {
    // The reader has left while its request waited, so no event `close` would remove its stream.
    if (response.destroyed) return;
    if (this.#streams.size >= this.#maxStreams) {
      throw new GrapevineError(
        'OVERLOADED',
        `This node already has ${this.#maxStreams} open streams, which is its maxStreams.`,
        {
          retryAfterSeconds: 1,
        },
      );
    }
    const stream = new EventStream(response, content, since);
    this.#streams.add(stream);
    const topic = wakingTopic(stream);
    this.#byTopic.set(topic, (this.#byTopic.get(topic) ?? new Set<EventStream>()).add(stream));
    response.once('close', () => this.#remove(stream));
    response.on('drain', () => {
      stream.drained();
      if (stream.isReady) this.#wake([stream]);
    });
    this.#wake([stream]);
  }

  /** Sends keep-alives to idle streams, and closes streams whose clients do not read. */
  beat(): void {
    for (const stream of this.#streams) stream.beat();
    // No commit wakes the stream of a quiet topic. The stream catches up now, because otherwise finding its next
    // message would take long.
    this.#wake(this.#streams);
  }

  /** Ends all streams. Readers resume at other nodes with their tokens. */
  close(): void {
    this.#heartbeat.close();
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    for (const stream of this.#streams) stream.end();
  }

  #wake(streams: Iterable<EventStream> = []): void {
    for (const stream of streams) {
      if (!this.#streams.has(stream)) continue;
      stream.wake();
      this.#awake.add(stream);
    }
    if (this.#roundScheduled || this.#awake.size === 0) return;
    this.#roundScheduled = true;
    setImmediate(() => {
      this.#roundScheduled = false;
      this.#round();
    });
  }

  #round(): void {
    const pages = new Map<string, StreamPage>();
    const ready = [...this.#awake].filter((stream) => stream.isReady && !this.#fetching.has(stream));
    this.#awake.clear();
    const items = Math.max(minPageItems, Math.min(maxPageItems, Math.floor(roundItems / ready.length)));
    for (const stream of ready) {
      const key = `${stream.token} ${stream.topic ?? ''} ${stream.access.key} ${stream.ofErasures} ${stream.newestPerKey}`;
      const page = pages.get(key) ?? this.#tryRead(stream, items);
      if (page === undefined) continue;
      pages.set(key, page);
      stream.deliver(page);
      if (stream.isReady) this.#wake([stream]);
    }
  }

  /**
   * Reads the next page of a stream. If this node cannot serve the page, for example because of corrupted data, the
   * stream ends, and its reader resumes at another node.
   */
  #tryRead(stream: EventStream, items: number): StreamPage | undefined {
    try {
      const page = this.#read(stream, items);
      if (page === undefined || !this.#hasExpired(stream)) return page;
      const present = encodeToken(this.#service.views.vector());
      return { ...page, parts: [expiredPart(stream.token, present), ...page.parts] };
    } catch (error) {
      if (error instanceof DataCorruption) this.#service.suspect(error);
      else if (!(error instanceof GrapevineError)) throw error;
      this.#end(stream);
      return undefined;
    }
  }

  #hasExpired({ vector, topic, access, ofErasures, newestPerKey }: EventStream): boolean {
    const ofMessages = newestPerKey ? 'states' : 'messages';
    const topics = topic === undefined ? access : access.within([topic]);
    return this.#service.views.hasExpired(vector, ofErasures ? 'erasures' : ofMessages, topics);
  }

  #end(stream: EventStream): void {
    this.#remove(stream);
    stream.end();
  }

  #remove(stream: EventStream): void {
    this.#streams.delete(stream);
    this.#awake.delete(stream);
    const topic = wakingTopic(stream);
    const others = this.#byTopic.get(topic);
    if (others?.delete(stream) === true && others.size === 0) this.#byTopic.delete(topic);
  }

  /**
   * Continues the stream once the body of its next message is here. If that fails, the reader resumes at another node.
   */
  #fetch(stream: EventStream, next: StoredEntry): void {
    this.#fetching.add(stream);
    // The reader has no timeout to extend, so the stream can wait for a slow archive.
    const fetched = this.#service.bodies.complete([next], () => undefined).finally(() => this.#fetching.delete(stream));
    fetched.then(
      () => this.#wake([stream]),
      () => this.#end(stream),
    );
  }

  /** Ends the page before a message whose body has to be fetched. Returns undefined if that is the first message. */
  #read(stream: EventStream, items: number): StreamPage | undefined {
    const { vector: since, topic, access } = stream;
    const views = readableViews(this.#service.views, access);
    const topics = new Set(topic === undefined ? [] : [topic]);
    if (stream.ofErasures) return readErasures(views, stream, topics, items);
    const found = stream.newestPerKey ? views.stateSince(since, topics, items) : views.since(since, topics, items);
    const complete: CompleteEntry[] = [];
    let next: StoredEntry | undefined;
    for (const item of found.items) {
      const ready = this.#service.bodies.ready(item);
      if (ready === undefined) {
        next = item;
        break;
      }
      complete.push(ready);
    }
    // After a page that ended early, the stream's position can name each closed log, which would make every token long.
    const start = since.size > found.vector.size ? this.#service.views.summarise(since) : since;
    const parts = messageParts(complete, start);
    if (next === undefined) return { parts, vector: found.vector, token: encodeToken(found.vector), more: found.more };
    const last = parts.at(-1);
    if (last !== undefined) return { parts, vector: decodeToken(last.token), token: last.token, more: true };
    this.#fetch(stream, next);
    return undefined;
  }
}

/**
 * The topic whose changes wake a stream, or undefined if every commit does. Streams of erasures need every commit,
 * because erasures are records in an internal topic, and `onTopics` does not report internal topics.
 */
function wakingTopic({ topic, ofErasures }: EventStream): string | undefined {
  return ofErasures ? undefined : topic;
}

/** Reads the next erasures of a stream. */
function readErasures(views: ReadableViews, stream: EventStream, topics: Set<string>, items: number): StreamPage {
  // No reader may read the internal topic of erasures, so this call returns no messages. It is used only for its
  // `vector`, which says how far the next page of erasures reaches.
  const { vector, more } = views.since(stream.vector, new Set([erasuresTopic]), items);
  const token = encodeToken(vector);
  const erased = views.erasures(stream.vector, vector, topics);
  return { parts: erasureParts(erased, stream.token, token), vector, token, more };
}
