import { parse, print } from 'graphql';
import { present } from '../documents/texts.ts';
import type { Forward, Observer, Operation, Result, SocketClient, Variables } from './link-types.ts';
import { type ResumableSubscription, tokenAt, withEventTokens } from './position-fields.ts';
import { changed, type ReadPages } from './read-pages.ts';

/** Milliseconds before the first retry, and before any later one. Each is shortened by up to half, at random. */
const firstDelayMs = 250;
const longestDelayMs = 10_000;
/** The close codes of graphql-ws for an invalid message, refused credentials and the wrong subprotocol. */
const finalCloseCodes: readonly unknown[] = [4004, 4400, 4401, 4403, 4406, 4409, 4429];
/** A token of any page stands for the present in all topics. */
const presentTopic = 'grapevine';

/** One subscription of an application, over as many connections as it takes. */
export class ResumedSubscription {
  readonly #operation: Operation;
  readonly #forward: Forward;
  readonly #observer: Observer;
  readonly #socket: SocketClient;
  readonly #pages: ReadPages;
  readonly #resumable: ResumableSubscription | undefined;
  readonly #query: string;
  /** Tells it from other subscriptions to the same messages. */
  readonly #key: string;
  /** graphql-ws subscribes again with this object after it has reconnected, so the last token is kept in it. */
  readonly #variables: Variables;
  /** Ends the current step: a wait, a query or a subscription. */
  #cancel: () => void = () => {};
  #stopListening: () => void = () => {};
  #failures = 0;

  constructor(operation: Operation, forward: Forward, observer: Observer, socket: SocketClient, pages: ReadPages) {
    this.#operation = operation;
    this.#forward = forward;
    this.#observer = observer;
    this.#socket = socket;
    this.#pages = pages;
    this.#resumable = withEventTokens(operation);
    this.#query = print(this.#resumable?.query ?? operation.query);
    this.#key = this.#query + JSON.stringify(operation.variables);
    this.#variables = { ...operation.variables };
  }

  start(): void {
    const resumable = this.#resumable;
    if (resumable === undefined) this.#subscribe();
    else if (resumable.since != null) this.#continueAt(resumable.since);
    // A component starts its query and its subscription in the same turn, in any order.
    else this.#after(0, () => void this.#continuePage(resumable.selection));
  }

  stop(): void {
    this.#cancel();
    this.#stopListening();
  }

  async #continuePage(selection: string): Promise<void> {
    let isCancelled = false;
    this.#cancel = () => {
      isCancelled = true;
    };
    await this.#pages.settled(selection);
    if (isCancelled) return;
    const continueShown = (): void => {
      const page = this.#pages.shown(selection);
      this.#cancel();
      if (page === undefined) this.#askForPresent(selection);
      else this.#continueAt(page.reached.get(this.#key) ?? page.token);
    };
    this.#stopListening();
    // A page that replaces the list may lack events that were delivered, and contain others that were not.
    this.#stopListening = this.#pages.onReplaced((replaced) => replaced === selection && continueShown());
    continueShown();
  }

  /** Without a token, a connection that is lost before the first event would skip what is published meanwhile. */
  #askForPresent(selection: string): void {
    const query = { query: parse(present), variables: { topic: presentTopic }, extensions: {} };
    const asking = changed(this.#operation, { ...query, operationName: undefined, operationType: 'query' });
    // A query that failed at first may have read its page meanwhile.
    const retry = (): void => void this.#continuePage(selection);
    let isOpen = true;
    // The next step replaces `#cancel`, even if a link responds at once.
    const later = (step: () => void): void => queueMicrotask(() => isOpen && step());
    const subscription = this.#forward(asking).subscribe({
      next: (result) => {
        const token = tokenAt(result.data, ['messages']);
        if (token === undefined) later(() => this.#onErrors(result, retry));
        else later(() => this.#continueAt(this.#pages.shown(selection)?.token ?? token));
      },
      error: (error) => later(() => this.#onFailure(error, retry)),
      complete: () => {},
    });
    this.#cancel = () => {
      isOpen = false;
      subscription.unsubscribe();
    };
  }

  #continueAt(token: unknown): void {
    if (this.#resumable !== undefined) this.#variables[this.#resumable.sinceName] = token;
    this.#subscribe();
  }

  #subscribe(): void {
    const { operationName, extensions } = this.#operation;
    const payload = { query: this.#query, variables: this.#variables, operationName, extensions };
    const retry = (): void => this.#subscribe();
    let isOpen = true;
    const dispose = this.#socket.subscribe(payload, {
      next: (result) => isOpen && (result.data == null ? this.#onErrors(result, retry) : this.#deliver(result)),
      error: (error) =>
        isOpen && (Array.isArray(error) ? this.#onErrors({ errors: error }, retry) : this.#onFailure(error, retry)),
      complete: () => isOpen && this.#observer.complete(),
    });
    this.#cancel = () => {
      isOpen = false;
      dispose();
    };
  }

  #deliver(result: Result): void {
    this.#failures = 0;
    const resumable = this.#resumable;
    const token = resumable && tokenAt(result.data, resumable.path);
    if (resumable !== undefined && token !== undefined) {
      this.#variables[resumable.sinceName] = token;
      // Apollo's cache keeps the events, so a component that is shown again continues here.
      if (resumable.since == null) this.#pages.shown(resumable.selection)?.reached.set(this.#key, token);
    }
    this.#observer.next(result);
  }

  #onErrors(result: Result, retry: () => void): void {
    const { retryable, retryAfter = 0 } = result.errors?.[0]?.extensions ?? {};
    if (retryable === true) this.#retryLater(retry, Number(retryAfter) * 1_000);
    else {
      // Each version of Apollo turns such a result into its own kind of error.
      this.#observer.next(result);
      this.#observer.complete();
    }
  }

  /** `failure`: a close event, an error of the connection, or Apollo's error for the status of a response. */
  #onFailure(failure: unknown, retry: () => void): void {
    const { code, reason, statusCode } = Object(failure);
    if (finalCloseCodes.includes(code)) this.#observer.error(new Error(`Socket closed with event ${code} ${reason}`));
    else if (statusCode < 500 && statusCode !== 408 && statusCode !== 429) this.#observer.error(failure);
    else this.#retryLater(retry, 0);
  }

  #retryLater(retry: () => void, atLeastMs: number): void {
    const delayMs = Math.min(longestDelayMs, firstDelayMs * 2 ** this.#failures++) * (1 - Math.random() / 2);
    this.#cancel();
    this.#after(Math.max(atLeastMs, delayMs), retry);
  }

  #after(ms: number, step: () => void): void {
    const timer = setTimeout(step, ms);
    this.#cancel = () => clearTimeout(timer);
  }
}
