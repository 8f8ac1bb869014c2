import { getOperationAST, print } from 'graphql';
import type { Grapevine, GrapevineError } from '../connect.ts';
import type { ClientTransports } from '../transport/resubscribe.ts';
import { retryForMs } from '../transport/retry.ts';
import { endedBy } from '../transport/when-aborted.ts';
import { Failure, report } from './failure.ts';
import type { Ending, Forward, Operation, Payload, Result, Transport } from './link-types.ts';

/** Sends operations with the token, the connections and the retries of the library's client. */
export class LibraryTransport implements Transport {
  readonly #client: ClientTransports;
  #permissionChanges = 0;

  constructor(grapevine: Grapevine) {
    this.#client = grapevine?.['transports'];
    if (this.#client === undefined) throw new TypeError('Expected the client that connect() returns.');
    grapevine.watchToken(() => this.#permissionChanges++);
  }

  /** Takes the place of an HTTP link. */
  readonly forward: Forward = (operation) => ({
    subscribe: (observer) => {
      const stopped = new AbortController();
      this.#send(operation, stopped.signal).then(
        (result) => {
          observer.next(result);
          observer.complete();
        },
        (error) => stopped.signal.aborted || report(failureOf(error), observer),
      );
      return { unsubscribe: () => stopped.abort() };
    },
  });

  async subscribe(payload: Payload, onEvent: (result: Result) => void, signal: AbortSignal): Promise<Ending> {
    const { closing } = this.#client;
    const ended = endedBy(signal, closing);
    try {
      return await this.#read(payload, onEvent, ended.signal);
    } catch (error) {
      if (closing.aborted) return 'completed';
      throw failureOf(error);
    } finally {
      ended.abort();
    }
  }

  renew(): void {
    const { api, streams } = this.#client;
    api.credentials.forget();
    streams.switchToken(undefined);
  }

  async #read({ query, variables }: Payload, onEvent: (result: Result) => void, signal: AbortSignal): Promise<Ending> {
    const { streams } = this.#client;
    try {
      for await (const events of streams.read(query, variables, signal)) {
        for (const data of events) onEvent({ data });
      }
    } catch (error) {
      const { code, isCompletion } = Object(error);
      if (isCompletion) return 'completed';
      if (code !== 'CONNECTION_FAILED') throw error;
      await streams.reconnected(signal);
    }
    return 'interrupted';
  }

  async #send(operation: Operation, signal: AbortSignal): Promise<Result> {
    const { query, text = print(query), variables, operationName, extensions } = operation;
    const body = { query: text, variables, operationName, extensions };
    // The link cannot know whether a mutation is safe to repeat.
    const isQuery = getOperationAST(query)?.operation === 'query';
    const options = { signal, retryForMs: isQuery ? retryForMs : 0 };
    const changesBefore = this.#permissionChanges;
    const result = await this.#client.api.execute(body, options, Object(operation.getContext?.()).headers);
    // A response for the previous permissions may have what the user can no longer read.
    return isQuery && this.#permissionChanges !== changesBefore ? this.#send(operation, signal) : (result as Result);
  }
}

/** An error of the server becomes a GraphQL error again. A failed connection stays an error of the network. */
function failureOf(error: unknown): unknown {
  // This bundle does not have the class of the error, so `instanceof` cannot tell.
  const { name, message, code, retryable, retryAfterSeconds }: GrapevineError = Object(error);
  if (name !== 'GrapevineError' || code === 'CONNECTION_FAILED') return error;
  return new Failure({ errors: [{ message, extensions: { code, retryable, retryAfter: retryAfterSeconds } }] });
}
