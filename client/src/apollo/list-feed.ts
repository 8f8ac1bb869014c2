import type { Added, WatchedList } from './cached-lists.ts';
import type { EventStream } from './event-stream.ts';
import type { Result } from './link-types.ts';
import type { NodeQuestions } from './node-questions.ts';
import { objectAt, type ResumableSubscription } from './position-fields.ts';
import { refetch } from './watched-queries.ts';

/** Apollo rewrites a whole list for each event. So a list that has missed more messages than this reads a new page. */
const maxMissed = 50;
/** The same holds when more events than this wait for Apollo. One request can publish as many. */
const maxWaiting = 100;

/** What a feed needs of its subscription. */
export interface FeedHost {
  readonly resumable: ResumableSubscription;
  readonly stream: EventStream;
  readonly questions: NodeQuestions;
  lists(): readonly WatchedList[];
  deliver(result: Result, positionAfter: Added['positionAfter']): void;
  /** Is called for a list that lacks an event, but cannot take it from this feed. */
  onRefused(name: string, position: string): void;
}

/**
 * The events for the lists that end at one position. A list takes an event only while it still holds the very token
 * that this feed started from or gave it, so nobody has to know what a token covers.
 */
export class ListFeed {
  readonly #host: FeedHost;
  /** The position at which this feed has left each list, by name. A list stays behind when it ignores events. */
  readonly #leftAt = new Map<string, string>();
  #position: string;
  #waiting: Result[] = [];
  #timer: ReturnType<typeof setTimeout> | undefined;
  /** Ends the open stream, or the wait for a new page. */
  #step = new AbortController();
  /** A new page replaces this feed. If it has not done so, another one would not either. */
  #hasRefetched = false;
  /** Whether the last attempt to count the missed messages has failed. */
  #isUncounted = false;
  /** Whether the feed has started again for that since it last took an event. A second time would not help. */
  #hasRecounted = false;
  #isSuspended = false;

  constructor(host: FeedHost, position: string) {
    this.#host = host;
    this.#position = position;
  }

  /** The token of the last event that was delivered, or else the start. */
  get position(): string {
    return this.#position;
  }

  /** Whether the feed has lost its credentials, and has to be opened again when one of its lists gets a page. */
  get isSuspended(): boolean {
    return this.#isSuspended;
  }

  /** Adds a list that ends at `position`. */
  add(name: string): void {
    this.#leftAt.set(name, this.#position);
  }

  /** Whether the next event is also the next one for this list. */
  continues(name: string, position: string): boolean {
    return position === this.#position || position === this.#leftAt.get(name);
  }

  /** With `isNewPage`, the position has just been read, so the first attempt need not ask what it has missed. */
  open(isNewPage: boolean): void {
    const signal = this.#nextStep();
    this.#isSuspended = false;
    let attempts = 0;
    const beforeAttempt = () => {
      const isCurrent = attempts++ === 0 && isNewPage;
      const canCount = this.#host.resumable.kind === 'messageAdded';
      return !isCurrent && canCount && this.#canRefetch() ? this.#refetchIfBehind(signal) : undefined;
    };
    const onEvent = (result: Result): void => {
      // The count has probably failed in an outage, and an event shows that this is over.
      const mustRecount = this.#isUncounted && !this.#hasRecounted;
      this.#isUncounted = false;
      this.#hasRecounted = mustRecount;
      if (mustRecount) this.open(false);
      else this.#receive(result);
    };
    const beforeEnd = (): void => this.#flush();
    const awaitCredentials = (): boolean => this.#suspend();
    this.#host.stream.open({ since: this.#position, beforeAttempt, onEvent, beforeEnd, awaitCredentials }, signal);
  }

  stop(): void {
    this.#step.abort();
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#waiting = [];
  }

  #nextStep(): AbortSignal {
    this.stop();
    this.#step = new AbortController();
    return this.#step.signal;
  }

  #lists(): WatchedList[] {
    return this.#host.lists().filter(({ name }) => this.#leftAt.has(name));
  }

  /** A new page of a list that begins with the oldest messages would not have the missed ones. */
  #canRefetch(): boolean {
    return !this.#hasRefetched && this.#lists().every(({ query, showsNewest }) => query && showsNewest);
  }

  async #refetchIfBehind(signal: AbortSignal): Promise<void> {
    const { questions, resumable } = this.#host;
    const missed = await questions.missedIfKnown(resumable.topic, this.#position, signal);
    if (signal.aborted) return;
    this.#isUncounted = missed === undefined;
    if (missed !== undefined && missed > maxMissed) await this.#refetch();
  }

  async #refetch(): Promise<void> {
    const signal = this.#nextStep();
    this.#hasRefetched = true;
    await refetch(this.#lists(), signal);
    if (!signal.aborted) this.open(false);
  }

  /**
   * Lets the queries show the error instead of ending the subscription. They are read again with the next valid token,
   * and would then look live without it. Returns false if a list has no query.
   */
  #suspend(): boolean {
    const lists = this.#lists();
    this.#isSuspended = lists.length > 0 && lists.every(({ query }) => query);
    if (this.#isSuspended) void refetch(lists, this.#nextStep());
    return this.#isSuspended;
  }

  /** The first event is delivered at once. Those behind it wait for a timer, which shows how many came together. */
  #receive(result: Result): void {
    this.#waiting.push(result);
    if (this.#timer === undefined) {
      this.#timer = setTimeout(() => {
        this.#timer = undefined;
        this.#flush();
      });
      this.#flush();
    } else if (this.#waiting.length > maxWaiting) {
      if (this.#canRefetch()) void this.#refetch();
      else this.#flush();
    }
  }

  #flush(): void {
    if (this.#waiting.length === 0) return;
    const { signal } = this.#step;
    // `updateQuery` expects a list. One that was evicted gets these events with its next page, or from its next feed.
    const hasList = this.#host.lists().some(({ isStored }) => isStored);
    if (!hasList) this.#leftAt.clear();
    for (const result of this.#waiting.splice(0)) {
      const token = objectAt(result.data, this.#host.resumable.path).consistencyToken ?? this.#position;
      if (hasList && !signal.aborted) this.#deliver(result, token);
      this.#position = token;
    }
  }

  #deliver(result: Result, token: string): void {
    this.#host.deliver(result, ({ name, position, hasMessage }) => {
      if (position === token) return undefined;
      if (this.continues(name, position)) {
        this.#leftAt.set(name, token);
        return token;
      }
      if (!hasMessage) this.#host.onRefused(name, position);
      return undefined;
    });
  }
}
