import { print } from 'graphql';
import { keepTrying } from '../reading/keep-trying.ts';
import type { RecentIds } from '../reading/recent-ids.ts';
import { throwIfAborted } from '../transport/retry.ts';
import { Failure, report } from './failure.ts';
import type { Ending, Observer, Operation, Result, Transport } from './link-types.ts';
import { objectAt, type ResumableSubscription } from './position-fields.ts';

interface Parts {
  readonly operation: Operation;
  readonly resumable: ResumableSubscription | undefined;
  /** Is told when the subscription has ended for good. */
  readonly observer: Observer;
  readonly transport: Transport;
  readonly erased: RecentIds;
}

interface Reader {
  readonly since: unknown;
  onEvent(result: Result): void;
  /** Each attempt to subscribe waits for the promise that this returns, if any. */
  beforeAttempt?(): Promise<void> | undefined;
  /** Is called before the observer is told of the end. */
  beforeEnd?(): void;
  /** Is called if the stream has ended because credentials are missing. The observer is then not told. */
  readonly awaitCredentials?: (() => void) | undefined;
}

/** The events of one subscription of an application, over as many connections as it takes. */
export class EventStream {
  readonly query: string;
  readonly #parts: Parts;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.query = print((parts.resumable ?? parts.operation).query);
  }

  /** Passes each event after `reader.since` to `reader` exactly once, until `signal` is aborted. */
  open(reader: Reader, signal: AbortSignal): void {
    const { observer } = this.#parts;
    this.#read(reader, signal)
      .finally(() => signal.aborted || reader.beforeEnd?.())
      .then(
        () => signal.aborted || observer.complete(),
        (error) => {
          if (signal.aborted) return;
          if (error instanceof Failure && error.needsCredentials && reader.awaitCredentials) reader.awaitCredentials();
          else report(error, observer);
        },
      );
  }

  async #read(reader: Reader, signal: AbortSignal): Promise<void> {
    const { operation, resumable, transport, erased } = this.#parts;
    const { operationName, extensions } = operation;
    // graphql-ws can resend this same `variables` object by itself, so the last token is stored in the object.
    const variables = { ...operation.variables, ...(resumable && { [resumable.sinceName]: reader.since }) };
    const onEvent = (result: Result): void => {
      if (signal.aborted) return;
      if (resumable !== undefined) {
        const { consistencyToken, id } = objectAt(result.data, resumable.path);
        if (consistencyToken !== undefined) variables[resumable.sinceName] = consistencyToken;
        if (id !== undefined) erased.add(id);
      }
      reader.onEvent(result);
    };
    const attempt = async (): Promise<Ending> => {
      const preparation = reader.beforeAttempt?.();
      // graphql-ws closes its socket when its last stream ends, unless another stream subscribes in the same turn.
      if (preparation !== undefined) await preparation;
      throwIfAborted(signal);
      return transport.subscribe({ query: this.query, variables, operationName, extensions }, onEvent, signal);
    };
    while ((await keepTrying(attempt, signal)) === 'interrupted');
  }
}
