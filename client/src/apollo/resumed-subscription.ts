import type { RecentIds } from '../reading/recent-ids.ts';
import { throwIfAborted } from '../transport/retry.ts';
import { whenAborted } from '../transport/when-aborted.ts';
import type { Added, CachedLists, ListChange, WatchedList } from './cached-lists.ts';
import type { EventStream } from './event-stream.ts';
import { report } from './failure.ts';
import type { Observer, Operation, Result } from './link-types.ts';
import { type FeedHost, ListFeed } from './list-feed.ts';
import type { NodeQuestions } from './node-questions.ts';
import { objectAt, type ResumableSubscription } from './position-fields.ts';
import type { ReadPages } from './read-pages.ts';
import { isOwner, refetch } from './watched-queries.ts';

interface Parts {
  readonly operation: Operation;
  readonly resumable: ResumableSubscription;
  readonly observer: Observer;
  readonly stream: EventStream;
  readonly questions: NodeQuestions;
  readonly pages: ReadPages;
  readonly lists: CachedLists | undefined;
  /** Erasures have a subscription of their own, so one can arrive before its message. */
  readonly erased: RecentIds;
}

/** A subscription moves only down this list, and can skip states. */
type State =
  /** It waits for the end of the turn, because a component starts its query and its subscription in any order. */
  | { readonly name: 'new' }
  | { readonly name: 'finding its start' }
  /** The application keeps the events itself, so it gets each of them once. */
  | { readonly name: 'passing events'; readonly passing: AbortController }
  /** It has a feed for each position at which its lists end: usually one, and none while they are loading. */
  | { readonly name: 'feeding lists'; readonly feeds: readonly ListFeed[] }
  | { readonly name: 'stopped' };

/** Decides where a `messageAdded` or `messageErased` without its own `since` continues. */
export class ResumedSubscription {
  readonly #parts: Parts;
  readonly #stopped: AbortSignal;
  /** The names of the lists that the application has updated by hand while it handled an event. */
  readonly #updatedByHand = new Set<string>();
  /** The names of the lists that have got a page, and no feed for it yet. */
  readonly #justRead = new Set<string>();
  #state: State = { name: 'new' };
  /** Ends the running call of `#place`. */
  #placing = new AbortController();

  constructor(parts: Parts, stopped: AbortSignal) {
    this.#parts = parts;
    this.#stopped = stopped;
  }

  start(): void {
    const { lists, resumable } = this.#parts;
    const stopListening = lists?.onChange(resumable, (change) => this.#onChange(change));
    const timer = setTimeout(() => {
      this.#enter({ name: 'finding its start' });
      this.#placeSoon();
    });
    whenAborted(this.#stopped, () => {
      clearTimeout(timer);
      this.#placing.abort();
      this.#enter({ name: 'stopped' });
      stopListening?.();
    });
  }

  /** Ends the streams that the next state does not keep. */
  #enter(next: State): void {
    if (this.#state.name === 'passing events') this.#state.passing.abort();
    const before = this.#feeds;
    this.#state = next;
    for (const feed of before) if (!this.#feeds.includes(feed)) feed.stop();
  }

  get #feeds(): readonly ListFeed[] {
    return this.#state.name === 'feeding lists' ? this.#state.feeds : [];
  }

  /** The lists that components show with the topic and the filter of this subscription. */
  #matchingLists(): WatchedList[] {
    return this.#parts.lists?.watched(this.#parts.resumable) ?? [];
  }

  /** The matching lists that this subscription updates. */
  #ownLists(): WatchedList[] {
    const { lists, resumable, operation } = this.#parts;
    const owned = lists?.watched(resumable, (query) => isOwner(query, operation)) ?? [];
    if (this.#updatedByHand.size === 0) return owned;
    return [...owned, ...this.#matchingLists().filter(({ name }) => this.#updatedByHand.has(name))];
  }

  #onChange({ newPageOf }: ListChange): void {
    if (newPageOf !== undefined) this.#justRead.add(newPageOf);
    if (this.#state.name !== 'new') this.#placeSoon();
  }

  /** The cache reports a change while it is making it, so this waits for a microtask. */
  #placeSoon(): void {
    if (this.#state.name === 'stopped') return;
    this.#placing.abort();
    this.#placing = new AbortController();
    const { signal } = this.#placing;
    Promise.resolve()
      .then(() => (signal.aborted ? undefined : this.#place(signal)))
      .catch((error) => signal.aborted || report(error, this.#parts.observer));
  }

  async #place(signal: AbortSignal): Promise<void> {
    const { pages, resumable } = this.#parts;
    this.#feedLists();
    await Promise.all(pages.underWay(resumable));
    throwIfAborted(signal);
    await this.#refetchUnplaced(signal);
    if (this.#state.name !== 'finding its start' || this.#ownLists().some(({ isStored }) => !isStored)) return;
    const start = await this.#findStart(signal);
    throwIfAborted(signal);
    this.#passEvents(start);
  }

  /** Gives each of its lists a feed that continues exactly where the list ends. */
  #feedLists(): void {
    const running = this.#feeds;
    const feeds = new Map<string, ListFeed>();
    const ofNewPages = new Set<ListFeed>();
    for (const { name, position } of this.#ownLists()) {
      if (position === undefined) continue;
      const existing = feeds.get(position) ?? running.find((one) => one.position === position);
      const feed = existing ?? new ListFeed(this.#feedHost(), position);
      feed.add(name);
      feeds.set(position, feed);
      if (this.#justRead.delete(name)) ofNewPages.add(feed);
    }
    if (feeds.size === 0 && this.#state.name !== 'feeding lists') return;
    this.#enter({ name: 'feeding lists', feeds: [...feeds.values()] });
    for (const feed of feeds.values()) {
      const isNewPage = ofNewPages.has(feed);
      if (!running.includes(feed) || (feed.isSuspended && isNewPage)) feed.open(isNewPage);
    }
  }

  #feedHost(): FeedHost {
    return {
      ...this.#parts,
      lists: () => this.#ownLists(),
      deliver: (result, positionAfter) => this.#deliver(result, positionAfter),
      onRefused: (name, position) => {
        if (!this.#feeds.some((feed) => feed.continues(name, position))) this.#placeSoon();
      },
    };
  }

  /** A list that did not come through the link, as from `writeQuery`, gets its position by being read again. */
  async #refetchUnplaced(signal: AbortSignal): Promise<void> {
    const lists = this.#state.name === 'finding its start' ? this.#matchingLists() : this.#ownLists();
    // If a list lacks its position right after a page, its `merge` function drops that, and would do so again.
    const unplaced = lists.filter(({ name, isStored, position }) => isStored && !position && !this.#justRead.has(name));
    if (unplaced.length === 0) return;
    // This waits for the network, so an application that starts offline keeps showing its lists.
    await this.#parts.questions.presentPosition(signal);
    await refetch(unplaced, signal);
    throwIfAborted(signal);
  }

  async #findStart(signal: AbortSignal): Promise<string> {
    const { pages, questions, resumable } = this.#parts;
    const known = (await this.#furthestBehind(signal)) ?? pages.recall(resumable.selection);
    if (known !== undefined) return known;
    // Without a token, a connection that is lost before the first event would skip what is published meanwhile.
    const now = await questions.presentPosition(signal);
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

  /** An equal subscription that has run before, as in a component that is shown again, continues at its last event. */
  #passEvents(start: string): void {
    const { pages, stream, operation, resumable } = this.#parts;
    const passing = new AbortController();
    this.#enter({ name: 'passing events', passing });
    // A `subscribeToMore` is not shared, and must not skip what an equal `useSubscription` has delivered.
    const isUnshared = Object(operation.getContext?.()).queryDeduplication === false;
    const key = JSON.stringify([stream.query, operation.variables, isUnshared, start]);
    let last = pages.recall(key) ?? start;
    const onEvent = (result: Result): void => {
      const token = objectAt(result.data, resumable.path).consistencyToken ?? last;
      this.#deliver(result, ({ position }) => (position === last ? token : undefined));
      last = token;
      if (resumable.kind === 'messageErased') return;
      const remember = (): void => void (passing.signal.aborted || pages.remember(key, token));
      // Version 3 stops a subscription only a timer after the application has left it, and drops the events in between.
      if ('client' in operation) remember();
      else setTimeout(remember);
    };
    stream.open({ since: last, onEvent }, passing.signal);
  }

  #deliver(result: Result, positionAfter: Added['positionAfter']): void {
    const { lists, observer, erased, resumable } = this.#parts;
    // A repeated erasure does no harm, so only `messageAdded` moves the position of a list.
    if (resumable.kind === 'messageErased' || lists === undefined) return void observer.next(result);
    const id = objectAt(result.data, resumable.path).message?.id;
    if (id !== undefined && erased.has(id)) return;
    const added: Added = {
      selection: resumable.selection,
      id,
      // No feed would repeat an event for a list that nobody shows, so such a list takes it and keeps its position.
      positionAfter: (list) => (this.#adopt(list.name) ? positionAfter(list) : list.position),
    };
    lists.during(added, () => observer.next(result));
  }

  /** Makes a list that the application updates one of its own. Returns false if no component shows that list. */
  #adopt(name: string): boolean {
    if (this.#ownLists().some((list) => list.name === name)) return true;
    if (!this.#matchingLists().some((list) => list.name === name)) return false;
    this.#updatedByHand.add(name);
    this.#placeSoon();
    return true;
  }
}
