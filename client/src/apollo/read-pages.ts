import type { RecentIds } from '../reading/recent-ids.ts';
import type { Forward, Observer, Operation } from './link-types.ts';
import {
  objectAt,
  type PageField,
  type ResumableSubscription,
  withFields,
  withoutMessages,
  withPageField,
} from './position-fields.ts';

/**
 * The most tokens to remember. A chat room needs about three, so this covers more rooms than a user opens in one visit.
 */
const maxTokens = 3_000;

/**
 * Gives the pages of an application's queries their positions, and remembers the positions that no watched list holds.
 */
export class ReadPages {
  /**
   * Each page gets a new entry object, even with the same token, so that `tokenFrom` can tell that a page has arrived.
   */
  readonly #tokens = new Map<string, { readonly token: string }>();
  /** The pages that queries are reading. Each key is a promise that resolves when its query ends. */
  readonly #underWay = new Map<Promise<void>, readonly PageField[]>();
  readonly #erased: RecentIds;

  constructor(erased: RecentIds) {
    this.#erased = erased;
  }

  /** Forwards a query. Returns a function that cancels it. */
  read(operation: Operation, forward: Forward, observer: Observer): () => void {
    const { query, pages } = withPageField(operation, 'consistencyToken');
    let end = (): void => {};
    const ended = new Promise<void>((resolve) => {
      end = () => {
        this.#underWay.delete(ended);
        resolve();
      };
    });
    const results = forward(pages.length === 0 ? operation : changed(operation, { query }));
    this.#underWay.set(ended, pages);
    const subscription = results.subscribe({
      next: (result) => {
        let { data } = result;
        for (const page of pages) data = this.#note(page, data);
        // An erasure can arrive before the page that contains the erased message. After `fetchMore`, no subscription
        // would repeat the erasure.
        data = withoutMessages(query, data, (id) => this.#erased.has(id));
        observer.next(data === result.data ? result : { ...result, data });
      },
      error: (error) => {
        observer.error(error);
        end();
      },
      complete: () => {
        observer.complete();
        end();
      },
    });
    // Unlike Apollo, urql does not call this for a query that has ended.
    return () => {
      end();
      subscription.unsubscribe();
    };
  }

  /**
   * Returns a promise per query that is reading a page for this subscription. The promise resolves when the query ends.
   */
  underWay({ kind, selection }: ResumableSubscription): Promise<void>[] {
    const fits = ({ selections }: PageField): boolean => selections[kind] === selection;
    return [...this.#underWay].filter(([, pages]) => pages.some(fits)).map(([ended]) => ended);
  }

  /** Returns a remembered token. If `key` is a selection, this is the token of the selection's latest page. */
  recall(key: string): string | undefined {
    return this.#tokens.get(key)?.token;
  }

  /** Returns the token of the latest page with this selection, if that page has arrived while `read` was running. */
  async tokenFrom(selection: string, read: () => Promise<unknown>): Promise<string | undefined> {
    const before = this.#tokens.get(selection);
    await read();
    return this.#tokens.get(selection) === before ? undefined : this.recall(selection);
  }

  remember(key: string, token: string): void {
    this.#tokens.delete(key);
    this.#tokens.set(key, { token });
    const [oldest = ''] = this.#tokens.keys();
    if (this.#tokens.size > maxTokens) this.#tokens.delete(oldest);
  }

  #note({ path, selections }: PageField, data: unknown): unknown {
    const token = objectAt(data, path).consistencyToken;
    if (token === undefined) return data;
    for (const selection of Object.values(selections)) this.remember(selection, token);
    return withFields(data, path, { grapevinePositions: { messageAdded: token, messageErased: token } });
  }
}

/** Returns a copy of an operation. Its methods for the context are not enumerable, so a spread would lose them. */
export function changed(operation: Operation, changes: object): Operation {
  return Object.assign(Object.defineProperties({}, Object.getOwnPropertyDescriptors(operation)), operation, changes);
}
