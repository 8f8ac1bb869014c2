/** What the link uses of Apollo Client 3 and 4 and of graphql-ws. It imports none of them, so any version fits. */
import type { DocumentNode } from 'graphql';

export type Variables = Record<string, unknown>;

/** A text for each kind of subscription that can continue a page. */
export type ByKind = Readonly<Record<'messageAdded' | 'messageErased', string>>;

export interface Operation {
  readonly query: DocumentNode;
  readonly variables: Variables;
  readonly operationName?: string | undefined;
  readonly extensions?: Record<string, unknown> | undefined;
}

export interface Result {
  readonly data?: unknown;
  readonly errors?: readonly { readonly extensions?: Readonly<Record<string, unknown>> | undefined }[] | undefined;
}

export interface Observer {
  next(result: Result): void;
  error(error: unknown): void;
  complete(): void;
}

/** Sends an operation to the next link. */
export type Forward = (operation: Operation) => { subscribe(observer: Observer): { unsubscribe(): void } };

/** What `createClient` of graphql-ws returns. */
export interface SocketClient {
  subscribe(payload: { readonly query: string }, sink: Observer): () => void;
  on?(event: string, listener: (socket: unknown) => void): unknown;
  terminate?(): void;
}
