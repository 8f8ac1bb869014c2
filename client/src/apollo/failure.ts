import { userIsGone } from '../transport/user-is-gone.ts';
import type { Observer, Result } from './link-types.ts';

/** Why a request of the link has failed, in the form that the library's `keepTrying` understands. */
export class Failure extends Error {
  readonly retryable: boolean;
  readonly retryAfterSeconds: number;
  /** Whether all requests fail in this way until the client has new credentials. */
  readonly needsCredentials: boolean;

  /** `cause` is a result with errors, or what Apollo or one of its links has thrown. */
  constructor(cause: unknown) {
    super('The operation failed.');
    this.cause = cause;
    // Version 3 wraps the errors of a query in `graphQLErrors` and `networkError`.
    const { graphQLErrors, errors = graphQLErrors, networkError } = Object(cause);
    const { statusCode } = Object(networkError ?? cause);
    const isRefused = statusCode < 500 && statusCode !== 408 && statusCode !== 429;
    const [first] = errors ?? [];
    this.retryable = first === undefined ? !isRefused : first.extensions?.retryable === true;
    this.retryAfterSeconds = Number(first?.extensions?.retryAfter ?? 0);
    this.needsCredentials = userIsGone.includes(first?.extensions?.code);
  }
}

/** Ends an operation with an error. */
export function report(error: unknown, observer: Observer): void {
  const cause = error instanceof Failure ? error.cause : error;
  if (cause instanceof Error || !Object(cause).errors) return void observer.error(cause);
  // Each GraphQL client turns such a result into its own kind of error.
  observer.next(cause as Result);
  observer.complete();
}
