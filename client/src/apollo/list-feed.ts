import type { WatchedList } from './cached-lists.ts';
import type { EventStream } from './event-stream.ts';
import type { Result } from './link-types.ts';
import type { NodeQuestions } from './node-questions.ts';
import { objectAt, type ResumableSubscription } from './position-fields.ts';
import { refetch } from './refetch.ts';

/** Apollo rewrites a whole list for each event. So a list that has missed more messages than this reads a new page. */
const maxMissed = 50;
/**
 * A list also reads a new page when more events than this wait for Apollo. One request can publish this many messages.
 */
const maxWaiting = 100;

/** What a feed needs of its subscription. */
export interface FeedHost {
  readonly resumable: ResumableSubscription;
  readonly stream: EventStream;
  readonly questions: NodeQuestions;
  /** The list that the feed continues. */
  list?(): WatchedList | undefined;
  /** Delivers an event, which moves the list from the position `before` to the position `after`. */
  deliver(result: Result, before: string, after: string): void;
  awaitCredentials?(): void;
}

/** Delivers the events after one position. If there are too many, the feed reads a new page of its list instead. */
export class ListFeed {
  readonly #host: FeedHost;
  #position: string;
  #waiting: Result[] = [];
  #timer: ReturnType<typeof setTimeout> | undefined;
  /** Ends the open stream, or the wait for a new page. */
  #step = new AbortController();
  /** A new page normally replaces this feed. If the feed has survived one refetch, a second refetch would not help. */
  #hasRefetched = false;

  /**
   * With `isNewPage`, the position has just been read, so the first attempt need not ask how many messages the list has
   * missed.
   */
  constructor(host: FeedHost, position: string, isNewPage: boolean) {
    this.#host = host;
    this.#position = position;
    this.#open(isNewPage);
  }

  /** The token of the last event that was delivered, or else the start. */
  get position(): string {
    return this.#position;
  }

  stop(): void {
    this.#step.abort();
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#waiting = [];
  }

  #open(isNewPage: boolean): void {
    const { stream, resumable, awaitCredentials } = this.#host;
    const signal = this.#nextStep();
    let attempts = 0;
    const beforeAttempt = () => {
      const isCurrent = attempts++ === 0 && isNewPage;
      const canCount = resumable.kind === 'messageAdded';
      return !isCurrent && canCount && this.#canRefetch() ? this.#refetchIfBehind(signal) : undefined;
    };
    const onEvent = (result: Result): void => this.#receive(result);
    const beforeEnd = (): void => this.#flush();
    stream.open({ since: this.#position, beforeAttempt, onEvent, beforeEnd, awaitCredentials }, signal);
  }

  #nextStep(): AbortSignal {
    this.stop();
    this.#step = new AbortController();
    return this.#step.signal;
  }

  /**
   * Whether a refetch can replace the missed events. That needs a list that shows the newest messages: a new page of
   * the oldest messages would not contain the missed messages.
   */
  #canRefetch(): boolean {
    return !this.#hasRefetched && this.#host.list?.()?.showsNewest === true;
  }

  /** If the server refuses to count, the list gets every event. */
  async #refetchIfBehind(signal: AbortSignal): Promise<void> {
    const { questions, resumable } = this.#host;
    const missed = await questions.missed(resumable.topic, this.#position, signal).catch(() => 0);
    if (!signal.aborted && missed > maxMissed) await this.#refetch();
  }

  async #refetch(): Promise<void> {
    const signal = this.#nextStep();
    this.#hasRefetched = true;
    await refetch(() => [this.#host.list?.()?.query ?? []].flat(), signal);
    if (!signal.aborted) this.#open(false);
  }

  /**
   * The first event is delivered at once. Later events wait for a timer, so that the feed can see how many arrive
   * together.
   */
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
    const { signal } = this.#step;
    for (const result of this.#waiting.splice(0)) {
      const token = objectAt(result.data, this.#host.resumable.path).consistencyToken ?? this.#position;
      if (!signal.aborted) this.#host.deliver(result, this.#position, token);
      this.#position = token;
    }
  }
}
