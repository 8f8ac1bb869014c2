import { getOperationAST } from 'graphql';
import { RecentIds } from '../reading/recent-ids.ts';
import { endedBy, whenAborted } from '../transport/when-aborted.ts';
import { CachedLists } from './cached-lists.ts';
import { EventStream } from './event-stream.ts';
import type { Forward, Observer, Operation, Transport } from './link-types.ts';
import { NodeQuestions } from './node-questions.ts';
import { type Request, rootFieldsOf, withEventTokens } from './position-fields.ts';
import { ReadPages } from './read-pages.ts';
import { refetch } from './refetch.ts';
import { ResumedSubscription } from './resumed-subscription.ts';

/** Runs the operations of one link, and holds what they share. */
export class Operations {
  readonly #transport: Transport;
  readonly #erased = new RecentIds();
  readonly #pages = new ReadPages(this.#erased);
  /** The root fields that this link reads. A restored cache can have lists before any query has been sent. */
  readonly #rootFields = new Set(['messages', 'topic']);
  /** Apollo shows a link its cache only with an operation, and urql never does. */
  #lists: CachedLists | undefined;
  /** Applications reset the store when the user changes, so the connection may belong to the previous user. */
  readonly #onReset = (): void => this.#transport.renew();

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Starts an operation. Returns a function that ends it. */
  run(operation: Operation, forward: Forward, observer: Observer): () => void {
    this.#lists = CachedLists.of(operation);
    this.#lists?.onReset(this.#onReset);
    const kind = getOperationAST(operation.query)?.operation;
    if (kind === 'subscription') return this.#subscribe(operation, forward, observer);
    if (kind === 'query') return this.#query(operation, forward, observer);
    const mutation = forward(operation).subscribe(observer);
    return () => mutation.unsubscribe();
  }

  /**
   * Evicts the fields that this link has read from the cache, and refetches the queries that show these fields. Retries
   * until `closing` is aborted.
   */
  async readAgain(closing: AbortSignal): Promise<void> {
    this.#lists?.evict(this.#rootFields);
    const isOurs = ({ query }: Request): boolean => rootFieldsOf(query).some((name) => this.#rootFields.has(name));
    await refetch(() => this.#lists?.queries().filter(isOurs) ?? [], closing);
  }

  #query(operation: Operation, forward: Forward, observer: Observer): () => void {
    for (const name of rootFieldsOf(operation.query)) this.#rootFields.add(name);
    const cancel = this.#pages.read(operation, forward, observer);
    if ('client' in operation) return cancel;
    // Version 3 unsubscribes from a cancelled query only after a timer. Until then, an equal query of the next user
    // would share its response. The error ends the cancelled query at once, and has Apollo's own wording.
    const stopListening = this.#lists?.onReset(({ cancelsQueries }) => {
      if (cancelsQueries) observer.error(new Error('Store reset while query was in flight'));
    });
    return () => {
      stopListening?.();
      cancel();
    };
  }

  #subscribe(operation: Operation, forward: Forward, observer: Observer): () => void {
    const { closing } = this.#transport;
    const stopped = endedBy(closing);
    whenAborted(stopped.signal, () => closing?.aborted && observer.complete());
    const resumable = withEventTokens(operation);
    const stream = new EventStream({
      operation,
      resumable,
      observer,
      transport: this.#transport,
      erased: this.#erased,
    });
    if (resumable === undefined || resumable.since != null) {
      stream.open({ since: resumable?.since, onEvent: (result) => observer.next(result) }, stopped.signal);
    } else {
      const questions = new NodeQuestions(operation, forward);
      const shared = { pages: this.#pages, lists: this.#lists, erased: this.#erased };
      new ResumedSubscription({ operation, resumable, observer, stream, questions, ...shared }, stopped.signal).start();
    }
    return () => stopped.abort();
  }
}
