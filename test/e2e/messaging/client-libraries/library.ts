import type { Cluster } from '../../cluster.ts';

export type Variables = Record<string, string | undefined>;

/** The result of an operation, as every library reports it. */
export interface OperationOutcome {
  readonly data: unknown;
  /** The error codes that an application sees. */
  readonly codes: readonly unknown[];
}

export interface Observer {
  readonly next: (outcome: OperationOutcome) => void;
  /** Called when the subscription ends: it is complete, or its connection is lost. */
  readonly ended: () => void;
}

/** A third-party GraphQL client, set up as its documentation recommends. */
export interface Library {
  readonly name: string;
  /** Runs a query or mutation. */
  run(kind: 'query' | 'mutation', document: string, variables: Variables): Promise<OperationOutcome>;
  /** Returns a function that unsubscribes. */
  subscribe(document: string, variables: Variables, observer: Observer): () => void;
  dispose(): void;
}

export type LibrarySetup = (cluster: Cluster) => Library;

interface ErrorLike {
  readonly extensions?: Readonly<Record<string, unknown>> | undefined;
}

export function outcomeOf(result: { data?: unknown; errors?: readonly ErrorLike[] | undefined }): OperationOutcome {
  return { data: result.data, codes: codesOf(result.errors) };
}

export function codesOf(errors: readonly ErrorLike[] = []): unknown[] {
  return errors.map(({ extensions }) => extensions?.['code']);
}
