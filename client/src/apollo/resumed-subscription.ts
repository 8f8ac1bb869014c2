import type { RecentIds } from '../reading/recent-ids.ts';
import { throwIfAborted } from '../transport/retry.ts';
import { whenAborted } from '../transport/when-aborted.ts';
import type { CachedLists, Delivery, WatchedList } from './cached-lists.ts';
import { report } from './failure.ts';
import type { Observer, Operation, Result } from './link-types.ts';
import { type FeedHost, ListFeed } from './list-feed.ts';
import { objectAt } from './position-fields.ts';
import type { ReadPages } from './read-pages.ts';
import { refetch, refetcher } from './refetch.ts';
import { isOwner, type ObservableQuery } from './watched-queries.ts';

/**
 * Apollo does not report that a query has switched to another cached list, so the link polls at this interval, in
 * milliseconds.
 */
const checkEveryMs = 1_000;

interface Parts extends Pick<FeedHost, 'resumable' | 'stream' | 'questions'> {
  readonly operation: Operation;
  readonly observer: Observer;
  readonly pages: ReadPages;
  readonly lists: CachedLists | undefined;
  /** Erasures have a separate subscription, so an erasure can arrive before its message. */
  readonly erased: RecentIds;
}

/**
 * Decides where a `messageAdded` or `messageErased` without its own `since` continues.
 *
 * A list continues from its position only if it is the only matching list of the subscription's query, and the
 * application writes each event to that list during the delivery. Otherwise the events are delivered, and the query is
 * refetched.
 */
export class ResumedSubscription {
  readonly #parts: Parts;
  readonly #stopped: AbortSignal;
  readonly #catchUp: () => void;
  /** The names of the lists that have received a page, but have no feed from that page yet. */
  readonly #justRead = new Set<string>();
  /** The running feed of events, and the name of the list that the feed continues, if any. */
  #feeding: { readonly feed: ListFeed; readonly name?: string | undefined } | undefined;
  /** Ends the running call of `#place`. Undefined before the first call. */
  #placing: AbortController | undefined;
  /** The variables of the subscription's query at the last call of `#place`. */
  #placedFor = '';
  #hadQuery = false;

  constructor(parts: Parts, stopped: AbortSignal) {
    this.#parts = parts;
    this.#stopped = stopped;
    this.#catchUp = refetcher((isLast) => this.#refetch(isLast), stopped);
  }

  start(): void {
    const { lists, resumable } = this.#parts;
    const stopListening = lists?.onChange(resumable, (newPageOf) => {
      if (newPageOf !== undefined) this.#justRead.add(newPageOf);
      if (this.#placing !== undefined) this.#placeSoon();
    });
    // This waits for the end of the turn, because a component starts its query and its subscription in any order.
    const timer = setTimeout(() => this.#placeSoon());
    const checks = lists && setInterval(() => this.#variables() === this.#placedFor || this.#placeSoon(), checkEveryMs);
    // In Node, only a connection may keep the process alive.
    Object(checks).unref?.();
    whenAborted(this.#stopped, () => {
      clearTimeout(timer);
      clearInterval(checks);
      this.#placing?.abort();
      this.#endEvents();
      stopListening?.();
    });
  }

  #endEvents(): void {
    this.#feeding?.feed.stop();
    this.#feeding = undefined;
  }

  /** The lists that components show with the topic and the filter of this subscription. */
  #matchingLists(queries = this.#parts.lists?.queries() ?? []): WatchedList[] {
    return this.#parts.lists?.listsOf(queries, this.#parts.resumable) ?? [];
  }

  /** Returns the query whose `subscribeToMore` has started this subscription. */
  #ownQueries(): ObservableQuery[] {
    return this.#parts.lists?.queries().filter((query) => isOwner(query, this.#parts.operation)) ?? [];
  }

  /** The list that can continue from its position, if there is one. */
  #ownList(): WatchedList | undefined {
    const [list, ...others] = this.#matchingLists(this.#ownQueries()).filter(({ isLoaded }) => isLoaded);
    return list?.position !== undefined && others.every(({ name }) => name === list.name) ? list : undefined;
  }

  /** Whether the subscription's query has matching lists, and each of them is loading, was evicted or has failed. */
  #isResponseMissing(): boolean {
    const lists = this.#matchingLists(this.#ownQueries());
    return lists.length > 0 && !lists.some(({ isLoaded }) => isLoaded);
  }

  #variables(): string {
    return JSON.stringify(this.#ownQueries().map(({ variables }) => variables));
  }

  /**
   * Schedules `#place`, which decides from which position the subscription continues. Waits for a microtask, because
   * the cache reports a change before the change is complete.
   */
  #placeSoon(): void {
    if (this.#stopped.aborted) return;
    this.#placing?.abort();
    this.#placing = new AbortController();
    const { signal } = this.#placing;
    Promise.resolve()
      .then(() => (signal.aborted ? undefined : this.#place(signal)))
      .catch((error) => signal.aborted || report(error, this.#parts.observer));
  }

  async #place(signal: AbortSignal): Promise<void> {
    const { pages, resumable } = this.#parts;
    const isSame = this.#variables() === this.#placedFor;
    this.#placedFor = this.#variables();
    const hasQuery = this.#ownQueries().length > 0;
    this.#hadQuery ||= hasQuery;
    const list = this.#ownList();
    if (list?.position !== undefined) return this.#feed(list.position, list.name);
    // If the running feed continues no list, it need not be restarted.
    if (isSame && this.#feeding && this.#feeding.name === undefined && !this.#isResponseMissing()) return;
    this.#endEvents();
    await Promise.all(pages.underWay(resumable));
    throwIfAborted(signal);
    if (hasQuery) await this.#fallBack(signal);
    // While its query is skipped, a `subscribeToMore` has nothing to update.
    else if (!this.#hadQuery) this.#passEvents(await this.#findStart(signal), signal);
  }

  /** Follows the topic from the present, and refetches the query for what came before. */
  async #fallBack(signal: AbortSignal): Promise<void> {
    // The request for the position comes before the refetch, because that request waits until the network is back. An
    // application that starts offline therefore keeps showing its lists.
    const present = this.#parts.questions.presentPosition(signal);
    await present.catch(() => undefined);
    // A query that is refused shows its error. Its next response calls `#place` again.
    if (this.#isResponseMissing() && !(await refetch(() => this.#ownQueries(), signal))) return;
    const position = await present;
    throwIfAborted(signal);
    this.#feed(position, undefined);
    this.#catchUp();
  }

  /**
   * Refetches the queries that show the topic. The new page can come from a node that lags. So a feed that continues no
   * list restarts where that page ends, and the events that the page is missing cause another refetch.
   */
  async #refetch(isLast: () => boolean): Promise<void> {
    const { pages, resumable } = this.#parts;
    const queries = () => (this.#hadQuery ? this.#ownQueries() : this.#matchingLists().map(({ query }) => query));
    const position = await pages.tokenFrom(resumable.selection, () => refetch(queries, this.#stopped));
    // Without a matching list, the page belongs to another query, and can be newer than the response to this query.
    if (position === undefined || this.#matchingLists(this.#ownQueries()).length === 0) return;
    if (this.#feeding && this.#feeding.name === undefined && isLast()) this.#feed(position, undefined);
  }

  #feed(position: string, name: string | undefined): void {
    const isNewPage = name !== undefined && this.#justRead.delete(name);
    if (this.#feeding?.feed.position === position && this.#feeding.name === name) return;
    this.#endEvents();
    const host: FeedHost = {
      ...this.#parts,
      ...(name !== undefined && { list: () => this.#ownList() }),
      deliver: (result, before, after) => this.#deliverToQuery(result, name, before, after),
      // The query shows the error. With the next valid token the query is read again, and its events must then really
      // resume.
      awaitCredentials: () => {
        this.#endEvents();
        void refetch(() => this.#ownQueries(), this.#stopped);
      },
    };
    this.#feeding = { feed: new ListFeed(host, position, isNewPage), name };
  }

  /** The list accepts an event only if its token equals `before`, so the link never has to decode a token. */
  #deliverToQuery(result: Result, name: string | undefined, before: string, after: string): void {
    // `updateQuery` expects a response. An evicted list gets the event with its next page.
    if (this.#isResponseMissing()) return void this.#placeSoon();
    const isWritten = this.#deliver(result, (list) => {
      if (list.name !== name) return null;
      if (list.position === before) return after;
      // Another subscription has moved the list.
      if (!list.hasMessage) this.#placeSoon();
      return undefined;
    });
    if (!isWritten || name === undefined || this.#ownList() === undefined) this.#catchUp();
  }

  async #findStart(signal: AbortSignal): Promise<string> {
    const { pages, questions, resumable } = this.#parts;
    const known = (await this.#furthestBehind(signal)) ?? pages.recall(resumable.selection);
    if (known !== undefined) return known;
    // Without a token, a connection that is lost before the first event would skip what is published meanwhile.
    const now = await questions.presentPosition(signal);
    // A list that did not come through the link, as from `writeQuery`, may end before the present.
    if (this.#matchingLists().some(({ isLoaded }) => isLoaded)) this.#catchUp();
    return pages.recall(resumable.selection) ?? now;
  }

  /** Returns the position of the matching list that has missed the most. */
  async #furthestBehind(signal: AbortSignal): Promise<string | undefined> {
    const { questions, resumable } = this.#parts;
    const positions = [...new Set(this.#matchingLists().flatMap(({ position }) => position ?? []))];
    if (positions.length < 2) return positions[0];
    const missed = await Promise.all(positions.map((one) => questions.missed(resumable.topic, one, signal)));
    return positions[missed.indexOf(Math.max(...missed))];
  }

  /** Without a query, the application keeps the events. An equal subscription continues after the last event. */
  #passEvents(start: string, placing: AbortSignal): void {
    throwIfAborted(placing);
    const { pages, operation, resumable } = this.#parts;
    const key = JSON.stringify([this.#parts.stream.query, operation.variables, start]);
    const deliver = (result: Result, _before: string, token: string): void => {
      // The application may write the event to a list by hand, and that list may end anywhere.
      if (this.#deliver(result, () => null)) this.#catchUp();
      if (resumable.kind === 'messageErased') return;
      const remember = (): void => void (this.#stopped.aborted || pages.remember(key, token));
      // Version 3 stops a subscription only a timer after the application has left it, and drops the events in between.
      if ('client' in operation) remember();
      else setTimeout(remember);
    };
    this.#feeding = { feed: new ListFeed({ ...this.#parts, deliver }, pages.recall(key) ?? start, false) };
  }

  /** Returns whether the application has written the event to a matching list. */
  #deliver(result: Result, positionAfter: Delivery['positionAfter']): boolean {
    const { lists, observer, erased, resumable } = this.#parts;
    if (lists === undefined) {
      observer.next(result);
      return false;
    }
    const id = objectAt(result.data, resumable.path).message?.id;
    if (id !== undefined && erased.has(id)) return false;
    return lists.during({ ...resumable, id, positionAfter }, () => observer.next(result));
  }
}
