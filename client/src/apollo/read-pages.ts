import type { DocumentNode } from 'graphql';
import type { Forward, Observer, Operation } from './link-types.ts';
import { type PageField, tokenAt, withPageTokens } from './position-fields.ts';

/** The page that an application shows of some messages, which its subscriptions continue. */
export interface ShownPage {
  readonly token: string;
  readonly size: number;
  readonly query: DocumentNode;
  /** The token of the last event since this page, by subscription. */
  readonly reached: Map<string, string>;
}

/** Selections to remember, each with a few tokens: more rooms than a user opens in one visit. */
const maxSelections = 1_000;

/** Follows an application's queries, to know where its subscriptions must start. */
export class ReadPages {
  readonly #shown = new Map<string, ShownPage>();
  readonly #underWay = new Set<{ readonly pages: readonly PageField[]; readonly ended: Promise<void> }>();
  readonly #listeners = new Set<(selection: string) => void>();

  /** Forwards a query, and notes the tokens of its pages. Returns a function that cancels it. */
  read(operation: Operation, forward: Forward, observer: Observer): () => void {
    const { query, pages } = withPageTokens(operation);
    let end = (): void => {};
    const ended = new Promise<void>((resolve) => {
      end = () => {
        this.#underWay.delete(reading);
        resolve();
      };
    });
    const reading = { pages, ended };
    const results = forward(pages.length === 0 ? operation : changed(operation, { query }));
    this.#underWay.add(reading);
    const subscription = results.subscribe({
      next: (result) => {
        for (const page of pages) this.#note(page, operation.query, tokenAt(result.data, page.path));
        observer.next(result);
      },
      error: (error) => observer.error(error),
      complete: () => observer.complete(),
    });
    // An observable also calls this after its end.
    return () => {
      end();
      subscription.unsubscribe();
    };
  }

  /** Resolves when the queries for these messages that are under way have ended. */
  async settled(selection: string): Promise<void> {
    const awaited = [...this.#underWay].filter(({ pages }) => pages.some((page) => page.selection === selection));
    await Promise.all(awaited.map(({ ended }) => ended));
  }

  shown(selection: string): ShownPage | undefined {
    return this.#shown.get(selection);
  }

  /** Calls `listener` when the query of a shown page is fetched again, until the returned function is called. */
  onReplaced(listener: (selection: string) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Apollo does not say which query a subscription updates. The largest page is the list, and a smaller a preview. */
  #note({ selection, size, hasCursor }: PageField, query: DocumentNode, token: string | undefined): void {
    const before = this.#shown.get(selection);
    const isContinued = hasCursor && before?.query === query;
    if (token === undefined || (!isContinued && size < (before?.size ?? 0))) return;
    this.#shown.delete(selection);
    this.#shown.set(selection, { token, size, query, reached: new Map() });
    const [oldest = ''] = this.#shown.keys();
    if (this.#shown.size > maxSelections) this.#shown.delete(oldest);
    if (before?.query === query && !hasCursor) for (const listener of this.#listeners) listener(selection);
  }
}

/** Returns a copy of an operation. Its methods for the context are not enumerable, so a spread would lose them. */
export function changed(operation: Operation, changes: object): Operation {
  return Object.assign(Object.defineProperties({}, Object.getOwnPropertyDescriptors(operation)), operation, changes);
}
