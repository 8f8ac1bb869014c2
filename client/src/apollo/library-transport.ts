import { getOperationAST, print } from 'graphql';
import type { Grapevine, GrapevineError } from '../connect.ts';
import { consistencyHeader, requiring } from '../reading/consistency.ts';
import { keepTrying } from '../reading/keep-trying.ts';
import type { CallOptions } from '../transport/api.ts';
import type { FetchResponse } from '../transport/json-request.ts';
import type { ClientTransports } from '../transport/resubscribe.ts';
import { endedBy } from '../transport/when-aborted.ts';
import { Failure, report } from './failure.ts';
import type { Ending, Forward, Operation, Payload, Result, Transport } from './link-types.ts';
import { objectAt, rootFieldsOf } from './position-fields.ts';

/** Sends operations with the credential, connections, retries and consistency token of the library's client. */
export class LibraryTransport implements Transport {
  readonly closing: AbortSignal;
  readonly #client: ClientTransports;
  #permissionChanges = 0;
  #recoveries = 0;

  constructor(grapevine: Grapevine) {
    this.#client = grapevine?.['transports'];
    if (this.#client === undefined) throw new TypeError('Expected the client that connect() returns.');
    this.closing = this.#client.closing;
    grapevine.watchToken(() => this.#permissionChanges++);
  }

  /** Replaces an HTTP link. */
  readonly forward: Forward = (operation) => ({
    subscribe: (observer) => {
      const own: AbortSignal | undefined = Object(operation.getContext?.()).fetchOptions?.signal;
      const stopped = endedBy(own);
      const isQuery = getOperationAST(operation.query)?.operation === 'query';
      (isQuery ? this.#query(operation, stopped.signal) : this.#mutate(operation, stopped.signal)).then(
        (result) => {
          observer.next(result);
          observer.complete();
        },
        (error) => (stopped.signal.aborted && !own?.aborted) || report(failureOf(error), observer),
      );
      return { unsubscribe: () => stopped.abort() };
    },
  });

  async subscribe(payload: Payload, onEvent: (result: Result) => void, signal: AbortSignal): Promise<Ending> {
    const { query, variables } = payload;
    const { api, streams } = this.#client;
    try {
      for await (const events of streams.read(query, variables, signal)) {
        for (const data of events) {
          // A subscription has one root field.
          const token = objectAt(data, Object.keys(Object(data))).consistencyToken;
          if (token !== undefined) api.coverage.advance(signal, token);
          onEvent({ data });
        }
      }
    } catch (error) {
      const { code, isCompletion } = Object(error);
      if (isCompletion) return 'completed';
      if (code !== 'CONNECTION_FAILED') throw failureOf(error);
      await streams.reconnected(signal).catch((reason) => Promise.reject(failureOf(reason)));
    }
    return 'interrupted';
  }

  renew(): void {
    const { api, streams } = this.#client;
    api.credentials.forget();
    streams.switchToken(undefined);
  }

  /**
   * While `recover` runs, queries wait for the end of an outage: in Apollo Client 3, an error ends a query for good.
   */
  async withoutDeadline(recover: () => Promise<void>): Promise<void> {
    this.#recoveries++;
    await recover().finally(() => this.#recoveries--);
  }

  async #query(operation: Operation, signal: AbortSignal): Promise<Result> {
    const { api, reads, closing } = this.#client;
    const changesBefore = this.#permissionChanges;
    const record = (token: string, sent?: string): void => api.coverage.add(token, sent);
    const read = () => reads.read((required, options) => this.#send(operation, required, options, record), signal);
    const result = await (this.#recoveries > 0 ? keepTrying(read, closing) : read());
    // A response for the previous permissions may contain data that the user can no longer read.
    return this.#permissionChanges === changesBefore ? result : this.#query(operation, signal);
  }

  #mutate(operation: Operation, signal: AbortSignal): Promise<Result> {
    const { coverage } = this.#client.api;
    const required = rootFieldsOf(operation.query).includes('publishIf') ? coverage.written : undefined;
    // The link cannot know whether a mutation is safe to repeat.
    return this.#send(operation, required, { signal, retryForMs: 0 }, (token) => coverage.wrote(token));
  }

  /**
   * Sends the consistency token `required`, unless the application has set a token. `record` gets the token of the
   * response.
   */
  #send(
    operation: Operation,
    required: string | undefined,
    options: CallOptions,
    record: (token: string, sent: string | undefined) => void,
  ): Promise<Result> {
    const { query, text = print(query), variables, operationName, extensions } = operation;
    const { headers = {} } = Object(operation.getContext?.());
    const sent = Object.keys(headers).some((name) => name.toLowerCase() === consistencyHeader) ? undefined : required;
    const onResponse = (response: FetchResponse): void => {
      const token = response.headers.get(consistencyHeader);
      if (token) record(token, sent);
    };
    const body = { query: text, variables, operationName, extensions };
    const accepts = (error: GrapevineError, result: unknown) => options.retryForMs === 0 || isFinal(error, result);
    const allHeaders = { ...headers, ...requiring(sent) };
    return this.#client.api.execute(body, { ...options, onResponse }, allHeaders, accepts) as Promise<Result>;
  }
}

/** Whether the application gets a result with this error, instead of a retry. */
function isFinal({ code, retryable }: GrapevineError, result: unknown): boolean {
  // A field that may be null leaves data beside `NOT_YET`, and `OwnReads` has to see that error too.
  return !retryable || (Boolean(Object(result).data) && code !== 'NOT_YET');
}

/** An error of the server becomes a GraphQL error again. A failed connection stays an error of the network. */
function failureOf(error: unknown): unknown {
  // This bundle does not have the class of the error, so `instanceof` cannot tell.
  const { name, message, code, retryable, retryAfterSeconds }: GrapevineError = Object(error);
  if (name !== 'GrapevineError' || code === 'CONNECTION_FAILED') return error;
  return new Failure({ errors: [{ message, extensions: { code, retryable, retryAfter: retryAfterSeconds } }] });
}
