import type { ServerResponse } from 'node:http';
import { type ChangesEvent, streamKeepAliveMs, type Topic } from '@grapevine/shared/contracts/node-api.ts';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { type Clock, repeat, type Timer } from '@grapevine/shared/ports/clock.ts';
import type { Views } from '../../views/views.ts';

/** Maximum number of followers. Each follower is a BFF, not a client of a BFF. */
const maxFollowers = 256;
/**
 * Shortest time between two events, in milliseconds. Followers get at most 200 per second, regardless of the number of
 * commits, and learn of most changes immediately.
 */
const pauseMs = 5;
/** Maximum number of topics in one event, about 150 bytes each. The event is sent as soon as there are this many. */
const maxTopics = 1_000;
/**
 * Unsent bytes after which a follower is disconnected. The follower then reconnects and starts with the current state.
 */
const maxUnsentBytes = 1024 * 1024;

type ChangingViews = Pick<Views, 'onTopics' | 'vector' | 'reportedVector'>;

/**
 * Reports changed topics to connected followers. A follower's cached data about other topics remains valid while the
 * follower is connected.
 */
export class ChangeHub {
  readonly #views: ChangingViews;
  readonly #holdsReads: () => boolean;
  readonly #followers = new Set<ServerResponse>();
  readonly #unsubscribe: () => void;
  readonly #clock: Clock;
  readonly #heartbeat: Pick<Timer, 'close'>;
  /** The latest state of each changed topic, by name. */
  #changed = new Map<string, ChangesEvent['topics'][number]>();
  /** Whether an erasure has arrived since the last event. */
  #hasErasures = false;
  /** Runs while the next event has to wait. */
  #timer: Timer | undefined;

  /** `holdsReads`: whether reads with a consistency token have to wait, because the node may have missed erasures. */
  constructor(views: ChangingViews, clock: Clock, holdsReads: () => boolean) {
    this.#holdsReads = holdsReads;
    this.#clock = clock;
    this.#views = views;
    this.#unsubscribe = views.onTopics((topics, hasErasures) => this.#collect(topics, hasErasures));
    this.#heartbeat = repeat(clock, () => this.#send(': keep-alive\n\n'), streamKeepAliveMs);
  }

  get size(): number {
    return this.#followers.size;
  }

  /**
   * Sends the current state, and then every change until the follower disconnects. Throws `OVERLOADED` if there are too
   * many followers.
   */
  open(response: ServerResponse): void {
    if (this.#followers.size >= maxFollowers) {
      throw new GrapevineError(
        'OVERLOADED',
        `This node already has ${maxFollowers} followers of changes, which is the limit.`,
        {
          retryAfterSeconds: 1,
        },
      );
    }
    // Send the collected changes to the existing followers first. They are already part of the new follower's state.
    this.#flush();
    response.writeHead(200, {
      'content-type': 'text/event-stream',
      'cache-control': 'no-store',
      'x-accel-buffering': 'no',
    });
    response.write(eventOf({ token: encodeToken(this.#views.vector()), topics: [] }));
    this.#followers.add(response);
    response.once('close', () => this.#followers.delete(response));
  }

  /** Ends all streams. Followers reconnect to other nodes. */
  close(): void {
    this.#heartbeat.close();
    this.#timer?.close();
    this.#unsubscribe();
    for (const response of this.#followers) response.end();
  }

  #collect(topics: readonly Topic[], hasErasures: boolean): void {
    if (this.#followers.size === 0) return;
    this.#hasErasures ||= hasErasures;
    for (const { name, count, digest } of topics) this.#changed.set(name, { name, count, digest });
    if (this.#timer === undefined || this.#changed.size >= maxTopics) this.#flush();
  }

  #flush(): void {
    this.#timer?.close();
    this.#timer = undefined;
    if (this.#changed.size === 0) return;
    this.#timer = this.#clock.setTimer(() => this.#flush(), pauseMs);
    // Followers apply the token to their cached pages of all other topics, so the token must cover no change that a
    // later event reports.
    const vector = this.#views.reportedVector();
    if (vector === undefined) return;
    const topics = [...this.#changed.values()];
    const isComplete = !this.#hasErasures && !this.#mayHoldReads();
    this.#changed = new Map();
    this.#hasErasures = false;
    this.#send(eventOf({ token: encodeToken(vector), topics, isComplete }));
  }

  #mayHoldReads(): boolean {
    try {
      return this.#holdsReads();
    } catch {
      // The database is corrupted or is being opened again. Reads report that, whereas an error here would end the
      // node.
      return true;
    }
  }

  #send(text: string): void {
    for (const response of this.#followers) {
      if (response.writableLength > maxUnsentBytes) response.destroy();
      else if (!response.writableEnded) response.write(text);
    }
  }
}

function eventOf(event: ChangesEvent): string {
  return `event: changes\ndata: ${JSON.stringify(event)}\n\n`;
}
