import { connectionError } from '../http/connection-error.ts';

/** A node sent no valid response. Clients never see this error: `cluster-calls.ts` converts the last one into a `GrapevineError`. */
export class NodeFailure extends Error {
  override readonly name = 'NodeFailure';
  /** `refused`: there was no connection, so the node did not receive the request. After `timeout` and `broken`, the outcome is unknown. */
  readonly kind: 'refused' | 'timeout' | 'broken';

  constructor(kind: NodeFailure['kind'], message: string, cause?: unknown) {
    super(message, { cause });
    this.kind = kind;
  }
}

/** A node does not accept this service, because their clocks or keys differ. It did not execute the request; another node may accept it. */
export class NotAccepted extends NodeFailure {
  constructor(reason: string) {
    super('refused', reason);
  }
}

/** System calls before the first byte of a request is sent. Error codes alone are not enough, because most of them can also occur while reading. */
const callsBeforeSending = new Set(['connect', 'getaddrinfo']);
/** Error codes of undici for requests that were not sent. */
const codesBeforeSending = new Set([
  'UND_ERR_CONNECT_TIMEOUT',
  // The node was removed from the directory after it had been chosen.
  'UND_ERR_CLOSED',
]);
const timeouts = new Set(['UND_ERR_HEADERS_TIMEOUT', 'UND_ERR_BODY_TIMEOUT']);

/** Converts a transport error. `maybeSent`: false if it is known that no part of the request was sent. */
export function failureOf(url: string, error: unknown, maybeSent = true): NodeFailure {
  if (error instanceof NodeFailure) return error;
  if (!(error instanceof Error)) return new NodeFailure('broken', `${url}: ${String(error)}`);
  const cause = connectionError(error);
  return new NodeFailure(maybeSent ? kindOf(error) : 'refused', `${url}: ${cause.message}`, cause);
}

function kindOf(error: unknown): NodeFailure['kind'] {
  if (!(error instanceof Error)) return 'broken';
  // A host with several addresses fails with one error per address; none of them could be connected.
  if (error instanceof AggregateError && error.errors.length > 0) return kindOf(error.errors[0]);
  const { code = '', syscall = '' } = error as NodeJS.ErrnoException;
  if (callsBeforeSending.has(syscall) || codesBeforeSending.has(code)) return 'refused';
  return timeouts.has(code) ? 'timeout' : 'broken';
}
