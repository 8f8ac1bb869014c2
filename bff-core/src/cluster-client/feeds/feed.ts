import { stateWaitMs } from '@grapevine/shared/contracts/node-api.ts';
import { covers, decodeToken, encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { historyExpired } from '@grapevine/shared/contracts/positions/expired-history.ts';
import type { Quota } from '@grapevine/shared/end-users/quota.ts';
import { GrapevineError, toGrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import type { TopicAccess } from '@grapevine/shared/identity/topic-access.ts';
import type { Clock, Timer } from '@grapevine/shared/ports/clock.ts';
import type { FeedKind } from './feed-kinds.ts';
import { FeedPosition, maxUnknownOrigins } from './feed-position.ts';
import type { FeedSource } from './feed-source.ts';
import { Lead } from './lead.ts';
import { maxDeliveryBytes, type Page, readPage } from './read-page.ts';
import type { ReadQueue } from './read-queue.ts';
import { type Subscriber, subscriberOf, tokenAt } from './subscriber.ts';
import type { FeedEvent, Sink, Subscription, SubscriptionRequest } from './subscription.ts';
import { TopicIndex } from './topic-index.ts';

/** Milliseconds for which a feed without subscribers stays open. A long poll returns within this time. */
const lingerMs = 1_000;

export interface FeedPorts {
  readonly source: FeedSource;
  readonly reads: ReadQueue;
  /** Counts the subscriptions of all feeds. */
  readonly subscriptions: Quota;
  readonly clock: Clock;
}

/** One run of the feed, from a start to the next end or restart. A run can change nodes many times. */
interface Run<Event extends FeedEvent> {
  readonly ended: AbortController;
  /** Undefined until a node has said where the run starts. */
  position: FeedPosition<Event> | undefined;
  /** Whether events have expired before the run received them. */
  hasSkipped: boolean;
}

/**
 * The events of some topics that arrive during a read. The subscribers who wait for the read get these events when they
 * join.
 */
interface Recording<Event> {
  readonly topics: TopicAccess;
  readonly events: Event[];
  bytes: number;
}

/** One advance of the feed, from the consistency token `from` to the token `to`. */
interface Step<Event extends FeedEvent> {
  readonly from: string;
  readonly to: string;
  /** The leads of the subscribers that are ahead of the feed, by their token. */
  readonly leads: Map<string, Lead<Event>>;
}

/**
 * Follows all topics at one node, and passes each event to its subscribers. A subscriber that has missed events reads
 * the missed events from a node, page by page, and then joins the feed. The feed never waits for a subscriber and
 * buffers no events for a slow subscriber.
 */
export class Feed<Event extends FeedEvent> {
  readonly #kind: FeedKind<Event>;
  readonly #ports: FeedPorts;
  readonly #subscribers = new Set<Subscriber<Event>>();
  readonly #live = new TopicIndex<Subscriber<Event>>();
  /** Subscribers that wait for the run to start. */
  readonly #starting = new Set<Subscriber<Event>>();
  /** Subscribers that wait for a read, by the token and the topics of that read. */
  readonly #waiting = new Map<string, Subscriber<Event>[]>();
  readonly #recordings = new Set<Recording<Event>>();
  #run: Run<Event> | undefined;
  #linger: Timer | undefined;

  constructor(kind: FeedKind<Event>, ports: FeedPorts) {
    this.#kind = kind;
    this.#ports = ports;
  }

  get subscribers(): ReadonlySet<Pick<Subscriber<Event>, 'state'>> {
    return this.#subscribers;
  }

  /** `request.since` must be a valid token. Throws like `Quota.add`. */
  subscribe(identity: Identity, request: SubscriptionRequest, sink: Sink<Event>): Subscription {
    const subscriber = subscriberOf(identity, request, sink);
    this.#ports.subscriptions.add(identity.subject);
    this.#subscribers.add(subscriber);
    this.#linger?.close();
    if (this.#run === undefined) void this.#follow();
    else if (this.#run.hasSkipped && subscriber.failIfExpired) this.#restart();
    queueMicrotask(() => this.#catchUp(subscriber));
    return new FeedSubscription(this, subscriber);
  }

  /** Whether the feed is open, and has had no event of `topics` that `token` does not cover. */
  isCoveredBy(token: string, topics: TopicAccess): boolean {
    const position = this.#run?.position;
    return position !== undefined && covers(decodeToken(token), position.required(topics));
  }

  tokenOf(subscriber: Subscriber<Event>): string {
    const position = subscriber.state === 'live' ? this.#run?.position : undefined;
    return position === undefined ? subscriber.token : tokenAt(subscriber, position.token);
  }

  resume(subscriber: Subscriber<Event>): void {
    if (subscriber.state !== 'paused') return;
    subscriber.state = 'behind';
    queueMicrotask(() => this.#catchUp(subscriber));
  }

  close(subscriber: Subscriber<Event>): void {
    if (!this.#subscribers.delete(subscriber)) return;
    this.#ports.subscriptions.remove(subscriber.identity.subject);
    this.#leave(subscriber, 'closed', this.tokenOf(subscriber));
    this.#starting.delete(subscriber);
    const { clock } = this.#ports;
    if (this.#subscribers.size === 0) this.#linger = clock.setTimer(() => this.#endRun(), lingerMs).unref();
  }

  /** Ends the run and all subscriptions. */
  fail(error: GrapevineError): void {
    const subscribers = [...this.#subscribers];
    for (const subscriber of subscribers) this.close(subscriber);
    this.#endRun();
    for (const { sink } of subscribers) sink.fail(error);
  }

  #endRun(): void {
    this.#linger?.close();
    this.#run?.ended.abort();
    this.#run = undefined;
  }

  async #follow(from?: string): Promise<void> {
    const { source } = this.#ports;
    const run: Run<Event> = { ended: new AbortController(), position: undefined, hasSkipped: false };
    const { signal } = run.ended;
    this.#run = run;
    try {
      const position = new FeedPosition(this.#kind, from ?? (await source.currentToken()));
      if (signal.aborted) return;
      run.position = position;
      for (const subscriber of this.#starting) {
        this.#starting.delete(subscriber);
        this.#catchUp(subscriber);
      }
      const format = { ...this.#kind, onExpired: (present: string) => this.#skipped(run, present) };
      for await (const events of source.follow(format, position.token, signal)) {
        if (!signal.aborted) this.#distribute(events, position);
      }
    } catch (error) {
      if (!signal.aborted) this.fail(toGrapevineError(error));
    }
  }

  /**
   * Handles a node's report that events have expired before the feed got them. Only a read can tell a subscriber
   * whether its own topics are affected, so the feed restarts, but only if a subscriber has `failIfExpired`.
   */
  #skipped(run: Run<Event>, present: string): void {
    if (run !== this.#run || run.hasSkipped) return;
    run.hasSkipped = true;
    if (this.#subscribers.values().some(({ failIfExpired }) => failIfExpired)) this.#restart(present);
  }

  /**
   * Starts a new run at `from`, or at what nodes have now. This is needed, for example, if the feed has passed entries
   * that were then lost with their node: no read could ever catch up with the feed's position.
   */
  #restart(from?: string): void {
    for (const subscriber of this.#subscribers) {
      if (subscriber.state !== 'live') continue;
      this.#leave(subscriber, 'behind', this.tokenOf(subscriber));
      this.#starting.add(subscriber);
    }
    this.#endRun();
    if (this.#subscribers.size > 0) void this.#follow(from);
  }

  #distribute(events: readonly Event[], position: FeedPosition<Event>): void {
    const kind = this.#kind;
    const lists = new Map<Subscriber<Event>, Event[]>();
    for (const event of events) {
      const topic = kind.topicOf(event);
      this.#live.forEach(topic, (subscriber) => {
        if (!kind.passes(subscriber.selection.filter, event)) return;
        const list = lists.get(subscriber);
        if (list === undefined) lists.set(subscriber, [event]);
        else list.push(event);
      });
      for (const recording of this.#recordings) {
        if (!recording.topics.allows(topic)) continue;
        recording.bytes += kind.sizeOf(event);
        if (recording.bytes <= maxDeliveryBytes) recording.events.push(event);
      }
    }
    const step = { from: position.token, to: events.at(-1)?.token ?? position.token, leads: new Map() };
    for (const [subscriber, list] of lists) this.#offer(subscriber, list, step);
    position.advance(events, step.to);
  }

  /** Gives a live subscriber its events of one step, without the events that it already has. */
  #offer(subscriber: Subscriber<Event>, events: readonly Event[], { from, to, leads }: Step<Event>): void {
    const [first] = events;
    if (subscriber.state !== 'live' || first === undefined) return;
    let unseen = events;
    if (subscriber.isAhead) {
      const lead = leads.getOrInsertComputed(subscriber.token, () => new Lead(this.#kind, subscriber.token));
      if (lead.hasClosingBeyond(first.token) || this.#mayBeOutdated(subscriber, lead.endsAt(first.token))) {
        this.#leave(subscriber, 'behind', tokenAt(subscriber, from));
        this.#queueRead(subscriber);
        return;
      }
      unseen = lead.unseen(events);
      // Once the feed at `to` has everything that the subscriber had, later events cannot be duplicates.
      subscriber.isAhead = !lead.endsAt(to);
    }
    if (unseen.length === 0 || subscriber.sink.deliver(unseen)) return;
    if (subscriber.state === 'live') this.#leave(subscriber, 'paused', tokenAt(subscriber, to));
  }

  /**
   * Whether the feed's events may be outdated for a subscriber of states that is ahead of the feed. The feed's node is
   * then missing messages that the subscriber has, and could report an older message as the newest of its key. Like
   * nodes, the feed assumes after `stateWaitMs` that the missing messages are lost.
   */
  #mayBeOutdated(subscriber: Subscriber<Event>, isReached: boolean): boolean {
    if (this.#kind.name !== 'states' || isReached) {
      subscriber.aheadSinceMs = undefined;
      return false;
    }
    const nowMs = this.#ports.clock.monotonicMs();
    subscriber.aheadSinceMs ??= nowMs;
    return nowMs - subscriber.aheadSinceMs < stateWaitMs;
  }

  #leave(subscriber: Subscriber<Event>, state: 'behind' | 'paused' | 'closed', token: string): void {
    this.#live.delete(subscriber.topics.ranges, subscriber);
    subscriber.state = state;
    subscriber.token = token;
  }

  /**
   * Lets a subscriber that has everything up to the start of `step` join the feed at the end of `step`. `events` are
   * the events of that step.
   */
  #join(subscriber: Subscriber<Event>, events: readonly Event[], step: Step<Event>): void {
    subscriber.state = 'live';
    subscriber.isAhead = true;
    this.#live.add(subscriber.topics.ranges, subscriber);
    this.#offer(subscriber, this.#selected(subscriber, events), step);
  }

  #selected({ topics, selection }: Subscriber<Event>, events: readonly Event[]): readonly Event[] {
    const kind = this.#kind;
    return events.filter((event) => topics.allows(kind.topicOf(event)) && kind.passes(selection.filter, event));
  }

  #catchUp(subscriber: Subscriber<Event>): void {
    if (subscriber.state !== 'behind') return;
    const position = this.#run?.position;
    if (position === undefined) {
      this.#starting.add(subscriber);
    } else if (
      this.isCoveredBy(subscriber.token, subscriber.topics) &&
      !position.hasTooManyUnknownOrigins(subscriber.token)
    ) {
      this.#join(subscriber, position.uncovered, { from: position.token, to: position.token, leads: new Map() });
    } else {
      this.#queueRead(subscriber);
    }
  }

  /**
   * Subscribers with the same token and topics share a read. That is common when the subscribers of one topic reconnect
   * together.
   */
  #queueRead(subscriber: Subscriber<Event>): void {
    const key = `${subscriber.token} ${subscriber.topics.key}`;
    const others = this.#waiting.get(key);
    if (others !== undefined) {
      others.push(subscriber);
      return;
    }
    const readers = [subscriber];
    this.#waiting.set(key, readers);
    this.#ports.reads.add(subscriber.identity.subject, async () => {
      this.#waiting.delete(key);
      try {
        await this.#read(readers);
      } catch (error) {
        for (const reader of readers.filter(isBehind)) {
          this.close(reader);
          reader.sink.fail(toGrapevineError(error));
        }
      }
    });
  }

  /**
   * Gives the readers their next page. After the last page, the readers join the feed with the events that arrived
   * during the read.
   */
  async #read(readers: readonly Subscriber<Event>[]): Promise<void> {
    const first = readers.find(isBehind);
    const run = this.#run;
    const position = run?.position;
    if (first === undefined || run === undefined || position === undefined) {
      for (const reader of readers) this.#catchUp(reader);
      return;
    }
    const from = position.token;
    const recording = { topics: first.topics, events: [...position.uncovered], bytes: 0 };
    this.#recordings.add(recording);
    try {
      const page = await this.#readCovering(first, encodeToken(position.required(first.topics)), run);
      const canJoin = !page.more && run === this.#run && recording.bytes <= maxDeliveryBytes;
      if (!page.more && position.hasTooManyUnknownOrigins(page.token)) {
        throw new GrapevineError('NOT_YET', `The token names more than ${maxUnknownOrigins} logs that the node lacks.`);
      }
      const step = { from, to: position.token, leads: new Map() };
      for (const reader of readers) {
        if (!this.#deliverPage(reader, page)) continue;
        if (canJoin) this.#join(reader, recording.events, step);
        else this.#catchUp(reader);
      }
    } finally {
      this.#recordings.delete(recording);
    }
  }

  /**
   * Reads from a node that has what `required` covers. If there is no such node, reads from any node and restarts the
   * feed.
   */
  async #readCovering(reader: Subscriber<Event>, required: string, run: Run<Event>): Promise<Page<Event>> {
    const read = (consistency: string | undefined): Promise<Page<Event>> =>
      readPage(this.#ports.source, this.#kind, reader, { consistency, signal: run.ended.signal });
    try {
      return await read(required);
    } catch (error) {
      if (!(error instanceof GrapevineError && error.code === 'NOT_YET')) throw error;
    }
    // If the subscriber's own token is the cause of `NOT_YET`, this read throws it too, and the feed is not restarted.
    const page = await read(undefined);
    if (run === this.#run) this.#restart();
    return page;
  }

  /** Gives a page to a reader. Returns whether the reader wants more events. */
  #deliverPage(reader: Subscriber<Event>, { events, token, nextSize, hasExpired }: Page<Event>): boolean {
    if (!isBehind(reader)) return false;
    if (hasExpired && reader.failIfExpired) {
      this.close(reader);
      reader.sink.fail(historyExpired());
      return false;
    }
    reader.token = token;
    reader.pageSize = nextSize;
    const selected = this.#selected(reader, events);
    if (selected.length > 0 && !reader.sink.deliver(selected, true) && isBehind(reader)) reader.state = 'paused';
    return isBehind(reader);
  }
}

function isBehind({ state }: Subscriber<never>): boolean {
  return state === 'behind';
}

/** A class, so that 100,000 subscriptions share their methods. */
class FeedSubscription<Event extends FeedEvent> implements Subscription {
  readonly #feed: Feed<Event>;
  readonly #subscriber: Subscriber<Event>;

  constructor(feed: Feed<Event>, subscriber: Subscriber<Event>) {
    this.#feed = feed;
    this.#subscriber = subscriber;
  }

  get token(): string {
    return this.#feed.tokenOf(this.#subscriber);
  }

  resume(): void {
    this.#feed.resume(this.#subscriber);
  }

  close(): void {
    this.#feed.close(this.#subscriber);
  }
}
