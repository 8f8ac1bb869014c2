import { parse, print } from 'graphql';
import { present } from '../documents/texts.ts';
import { commonToken, covers } from '../reading/consistency.ts';
import type { RecentIds } from '../reading/recent-ids.ts';
import { pauseMs } from '../transport/retry.ts';
import type { CachedLists } from './cached-lists.ts';
import type { Forward, Observer, Operation, Result, SocketClient, Variables } from './link-types.ts';
import { objectAt, type ResumableSubscription, withEventTokens } from './position-fields.ts';
import { changed, type ReadPages } from './read-pages.ts';

/** The close codes of graphql-ws for an invalid message, refused credentials and the wrong subprotocol. */
const finalCloseCodes: readonly unknown[] = [4004, 4400, 4401, 4403, 4406, 4409, 4429];
/** A token of any page stands for the present in all topics. */
const presentTopic = 'grapevine';

interface Parts {
  readonly operation: Operation;
  readonly forward: Forward;
  readonly observer: Observer;
  readonly socket: SocketClient;
  readonly pages: ReadPages;
  readonly lists: CachedLists | undefined;
  /** Erasures have a subscription of their own, so one can arrive before its message. */
  readonly erased: RecentIds;
}

/** One subscription of an application, over as many connections as it takes. */
export class ResumedSubscription {
  readonly #parts: Parts;
  readonly #resumable: ResumableSubscription | undefined;
  readonly #query: string;
  /** graphql-ws subscribes again with this object after it has reconnected, so the last token is kept in it. */
  readonly #variables: Variables;
  /** Ends the current step: a wait, a query or a subscription. */
  #cancel: () => void = () => {};
  #stopListening: (() => void) | undefined;
  #failures = 0;
  /** The token after its last event. Undefined until it has begun, and if it has its own `since`. */
  #position: string | undefined;
  /** With this, a later equal subscription finds out what this one has delivered. Undefined unless it runs. */
  #key: string | undefined;
  /** Whether the application writes its events to lists of the cache. Undefined until an event has shown it. */
  #updatesLists: boolean | undefined;
  /** By list, the position from which events were repeated. If the list stays there, `updateQuery` ignores them. */
  readonly #repeatedFrom = new Map<string, string>();

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#resumable = withEventTokens(parts.operation);
    this.#query = print(this.#resumable?.query ?? parts.operation.query);
    this.#variables = { ...parts.operation.variables };
  }

  start(): void {
    const resumable = this.#resumable;
    if (resumable === undefined || resumable.since != null) this.#subscribe(resumable?.since);
    else {
      const { kind, selection } = resumable;
      this.#stopListening = this.#parts.lists?.onList((selections, positions, isNewPage) => {
        if (selections[kind] !== selection || (!isNewPage && this.#updatesLists === false)) return;
        if (positions) this.#goBackTo(positions[kind]);
        else if (this.#position !== undefined) this.#beginSoon(resumable);
      });
      // A component starts its query and its subscription in the same turn, in any order.
      this.#beginSoon(resumable);
    }
  }

  stop(): void {
    this.#key = undefined;
    this.#cancel();
    this.#stopListening?.();
  }

  #beginSoon(resumable: ResumableSubscription): void {
    this.#key = undefined;
    this.#after(0, () => this.#afterAll(this.#parts.pages.underWay(resumable), () => this.#placeLists(resumable)));
  }

  /** A list that did not come through the link, as from an old saved cache, gets its position by being read again. */
  #placeLists(resumable: ResumableSubscription, present?: string): void {
    const unplaced = this.#parts.lists?.watched(resumable).filter((list) => list.isStored && !list.position) ?? [];
    if (unplaced.length === 0) return void this.#begin(resumable, present);
    // Asking for the present waits for the network, so an application that starts offline keeps showing its lists.
    if (present === undefined) return void this.#askForPresent(resumable);
    const refetches = unplaced.map(({ query }) => query?.refetch());
    const retry = (): void => this.#retryLater(() => this.#beginSoon(resumable), 0);
    this.#afterAll(refetches, () => this.#begin(resumable, present), retry);
  }

  /** Apollo does not say which lists a subscription updates, so it begins where none of them misses an event. */
  #begin(resumable: ResumableSubscription, present?: string): void {
    const { lists, pages, operation } = this.#parts;
    const positions = lists?.watched(resumable).flatMap(({ position }) => position ?? []) ?? [];
    if (this.#position !== undefined) positions.push(this.#position);
    const start = positions.length > 0 ? positions.reduce(commonToken) : (pages.recall(resumable.selection) ?? present);
    if (start === undefined) return void this.#askForPresent(resumable);
    // A `subscribeToMore` is not shared, and must not skip what an equal `useSubscription` has delivered.
    const isUnshared = Object(operation).getContext?.().queryDeduplication === false;
    this.#key = JSON.stringify([this.#query, operation.variables, isUnshared, start]);
    this.#position = isUnshared && positions.length > 0 ? start : (pages.recall(this.#key) ?? start);
    this.#subscribe(this.#position);
  }

  /** Repeats the events that a list at `position` lacks. Lists that have them ignore them. */
  #goBackTo(position: string): void {
    if (this.#position === undefined || covers(position, this.#position)) return;
    this.#position = commonToken(position, this.#position);
    if (this.#key !== undefined) this.#subscribe(this.#position);
  }

  /** Without a token, a connection that is lost before the first event would skip what is published meanwhile. */
  #askForPresent(resumable: ResumableSubscription): void {
    const query = { query: parse(present), variables: { topic: presentTopic }, extensions: {} };
    const asking = changed(this.#parts.operation, { ...query, operationName: undefined, operationType: 'query' });
    // A query that failed at first may have read its page meanwhile.
    const retry = (): void => this.#beginSoon(resumable);
    let isOpen = true;
    // The next step replaces `#cancel`, even if a link responds at once.
    const later = (step: () => void): void => queueMicrotask(() => isOpen && step());
    const subscription = this.#parts.forward(asking).subscribe({
      next: (result) => {
        const token = objectAt(result.data, ['messages']).consistencyToken;
        if (token === undefined) later(() => this.#onErrors(result, retry));
        else later(() => this.#placeLists(resumable, token));
      },
      error: (error) => later(() => this.#onFailure(error, retry)),
      complete: () => {},
    });
    this.#cancel = () => {
      isOpen = false;
      subscription.unsubscribe();
    };
  }

  /** Without `since`, it continues after its last event. */
  #subscribe(since?: unknown): void {
    this.#cancel();
    if (this.#resumable !== undefined && since !== undefined) this.#variables[this.#resumable.sinceName] = since;
    const { operationName, extensions } = this.#parts.operation;
    const payload = { query: this.#query, variables: this.#variables, operationName, extensions };
    const retry = (): void => this.#subscribe();
    let isOpen = true;
    const dispose = this.#parts.socket.subscribe(payload, {
      next: (result) => isOpen && (result.data == null ? this.#onErrors(result, retry) : this.#receive(result)),
      error: (error) =>
        isOpen && (Array.isArray(error) ? this.#onErrors({ errors: error }, retry) : this.#onFailure(error, retry)),
      complete: () => isOpen && this.#parts.observer.complete(),
    });
    this.#cancel = () => {
      isOpen = false;
      dispose();
    };
  }

  #receive(result: Result): void {
    this.#failures = 0;
    const resumable = this.#resumable;
    const { pages, lists, observer, erased } = this.#parts;
    const { consistencyToken: token, id, message } = objectAt(result.data, resumable?.path ?? []);
    const previous = this.#position;
    const isListMissing = (): boolean => !!resumable && !!lists?.watched(resumable).some((list) => !list.position);
    if (resumable === undefined || token === undefined) return void observer.next(result);
    // While a list is loading, as after `resetStore`, `updateQuery` would get no list. So the event is fetched again.
    const mustWait = previous !== undefined && pages.underWay(resumable).length > 0 && isListMissing();
    if (mustWait) return void this.#afterAll(pages.underWay(resumable), () => this.#subscribe());
    this.#variables[resumable.sinceName] = token;
    this.#position &&= token;
    if (id !== undefined) erased.add(id);
    // A repeated erasure does no harm, so only `messageAdded` moves the position of a list.
    if (previous === undefined || resumable.kind === 'messageErased' || !lists) return void observer.next(result);
    if (erased.has(message?.id ?? '')) return;
    const isNext = (list: string, position: string): boolean => this.#isNext(list, position, previous, token);
    lists.during({ selection: resumable.selection, token, id: message?.id, isNext }, () => observer.next(result));
    if (this.#updatesLists === undefined && !isListMissing()) this.#updatesLists = false;
    // The application keeps the events elsewhere, so a component that is shown again continues here.
    const remember = (): void => void (this.#updatesLists === false && this.#key && pages.remember(this.#key, token));
    // Version 3 stops a subscription only a timer after the application has left it, and drops the events in between.
    if ('client' in this.#parts.operation) remember();
    else setTimeout(remember);
  }

  /** Whether the event from `previous` to `token` is the first that a list lacks. Repeats any earlier ones it lacks. */
  #isNext(list: string, position: string, previous: string, token: string): boolean {
    this.#updatesLists = true;
    const wasRepeated = this.#repeatedFrom.get(list) === position && this.#position === token;
    if (wasRepeated || covers(position, previous)) return !covers(position, token);
    this.#repeatedFrom.set(list, position);
    this.#goBackTo(commonToken(position, previous));
    return false;
  }

  #onErrors(result: Result, retry: () => void): void {
    const { retryable, retryAfter = 0 } = result.errors?.[0]?.extensions ?? {};
    if (retryable === true) this.#retryLater(retry, Number(retryAfter));
    else {
      // Each version of Apollo turns such a result into its own kind of error.
      this.#parts.observer.next(result);
      this.#parts.observer.complete();
    }
  }

  /** `failure`: a close event, an error of the connection, or Apollo's error for the status of a response. */
  #onFailure(failure: unknown, retry: () => void): void {
    const { code, reason, statusCode } = Object(failure);
    const { observer } = this.#parts;
    if (finalCloseCodes.includes(code)) observer.error(new Error(`Socket closed with event ${code} ${reason}`));
    else if (statusCode < 500 && statusCode !== 408 && statusCode !== 429) observer.error(failure);
    else this.#retryLater(retry, 0);
  }

  #retryLater(retry: () => void, retryAfterSeconds: number): void {
    this.#after(pauseMs(this.#failures++, { retryAfterSeconds }), retry);
  }

  #afterAll(promises: readonly unknown[], step: () => void, onFailure = step): void {
    const waiting = new AbortController();
    this.#cancel();
    this.#cancel = () => waiting.abort();
    const unlessCancelled = (next: () => void) => () => waiting.signal.aborted || next();
    void Promise.all(promises).then(unlessCancelled(step), unlessCancelled(onFailure));
  }

  #after(ms: number, step: () => void): void {
    this.#cancel();
    const timer = setTimeout(step, ms);
    this.#cancel = () => clearTimeout(timer);
  }
}
