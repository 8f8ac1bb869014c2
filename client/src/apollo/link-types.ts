/** What the link uses of Apollo Client and of graphql-ws, without importing them, and what its own parts share. */
import type { DocumentNode } from 'graphql';

export type Variables = Record<string, unknown>;

/** A text for each kind of subscription that can continue a page. */
export type ByKind = Readonly<Record<'messageAdded' | 'messageErased', string>>;

export interface Operation {
  readonly query: DocumentNode;
  readonly variables: Variables;
  readonly operationName?: string | undefined;
  readonly extensions?: Record<string, unknown> | undefined;
  /** The exact text of one of the library's documents, by which `bffWeb.persistedOnly` knows it. */
  readonly text?: string;
  getContext?(): unknown;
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

/** An operation as it is sent. */
export interface Payload extends Pick<Operation, 'variables' | 'operationName' | 'extensions'> {
  readonly query: string;
}

/** An `interrupted` subscription has to be opened again, at once: the transport has already waited. */
export type Ending = 'completed' | 'interrupted';

/** Carries subscriptions, and decides when a lost connection is tried again. */
export interface Transport {
  /** Aborting this signal ends all subscriptions, including subscriptions that are disconnected. */
  readonly closing?: AbortSignal;
  /** Runs a subscription on one connection. Throws `Failure` for errors of the server, and when `signal` is aborted. */
  subscribe(payload: Payload, onEvent: (result: Result) => void, signal: AbortSignal): Promise<Ending>;
  /** Interrupts all subscriptions. The next connection asks the application for its credentials. */
  renew(): void;
}

/** What `createClient` of graphql-ws returns. */
export interface SocketClient {
  subscribe(payload: { readonly query: string }, sink: Observer): () => void;
  on?(event: string, listener: (socket: unknown) => void): () => void;
  terminate?(): void;
}
