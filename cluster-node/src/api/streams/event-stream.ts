import type { ServerResponse } from 'node:http';
import { decodeToken, encodeToken, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { everyTopic, type TopicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { cut, heartbeat, opening, type StreamPart } from './stream-format.ts';

/** A reader's position in the logs: the vector of what it has received, and the token for it. */
interface StreamPosition {
  readonly vector: Vector;
  readonly token: string;
}

/** What comes next in a stream, the position after it, and whether more can be read immediately. */
export interface StreamPage extends StreamPosition {
  readonly parts: readonly StreamPart[];
  readonly more: boolean;
}

/** What a stream contains: by default, the messages of all topics. */
export type StreamContent = Partial<Pick<EventStream, 'topic' | 'access' | 'ofErasures' | 'newestPerKey'>>;

/** Number of unsent bytes after which a reader gets nothing more until it has caught up. */
const maxUnsentBytes = 1024 * 1024;
/** Number of heartbeats for which the buffer may stay full. A reader slower than 1 MiB in 30 s would never catch up. */
const maxFullBeats = 3;

/** The stream of one reader, and its position. */
export class EventStream {
  /** The topic that the stream follows; undefined if it follows all topics. */
  readonly topic: string | undefined;
  /** The topics that the reader may see. */
  readonly access: TopicAccess;
  /** Whether the stream reports erasures instead of messages. */
  readonly ofErasures: boolean;
  /** Whether the stream reports only messages that are the newest of their key. */
  readonly newestPerKey: boolean;
  readonly #response: ServerResponse;
  #position: StreamPosition;
  /** There may be messages after the position. */
  #hasMore = true;
  #full = false;
  #fullBeats = 0;

  constructor(
    response: ServerResponse,
    { topic, access = everyTopic, ofErasures = false, newestPerKey = false }: StreamContent,
    since: Vector,
  ) {
    this.topic = topic;
    this.access = access;
    this.ofErasures = ofErasures;
    this.newestPerKey = newestPerKey;
    this.#response = response;
    this.#position = { vector: since, token: encodeToken(since) };
    response.writeHead(200, {
      'content-type': 'text/event-stream',
      'cache-control': 'no-store',
      // Keeps proxies from buffering events. The header comes from nginx, and other proxies support it too.
      'x-accel-buffering': 'no',
    });
    response.write(opening(this.#position.token));
  }

  get vector(): Vector {
    return this.#position.vector;
  }

  get token(): string {
    return this.#position.token;
  }

  /** Whether the next page can be read for this stream. */
  get isReady(): boolean {
    return this.#hasMore && !this.#full && !this.#response.writableEnded;
  }

  /** Called when there may be something new to read. */
  wake(): void {
    this.#hasMore = true;
  }

  /** Called when the client has read everything that was sent. */
  drained(): void {
    this.#full = false;
    this.#fullBeats = 0;
  }

  /** Sends what follows the current position. Parts that do not fit are dropped and read again later. */
  deliver(page: StreamPage): void {
    this.#response.cork();
    for (const { content, token } of page.parts) {
      this.#response.write(content);
      this.#full = this.#response.writableLength > maxUnsentBytes;
      if (!this.#full) continue;
      this.#position = { vector: decodeToken(token), token };
      break;
    }
    if (!this.#full) {
      this.#position = page;
      this.#hasMore = page.more;
    }
    // This must come last: if the socket accepts everything immediately, `drained` is called before this returns.
    this.#response.uncork();
  }

  /** Called once per heartbeat interval. */
  beat(): void {
    if (this.#response.writableEnded) {
      // The reader has not even read the event that ends the stream.
      this.#response.destroy();
    } else if (!this.#full) {
      this.#response.write(heartbeat);
    } else if (++this.#fullBeats >= maxFullBeats) {
      this.#response.end(cut);
    }
  }

  end(): void {
    this.#response.end();
  }
}
