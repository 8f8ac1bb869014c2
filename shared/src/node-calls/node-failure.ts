import { connectionError } from '../http/connection-error.ts';

/**
 * A node sent no valid response. Clients never see this error: `failureAsError` converts the last failure into a
 * `GrapevineError`.
 */
export class NodeFailure extends Error {
  override readonly name = 'NodeFailure';
  /**
   * `refused`: there was no connection, so the node did not receive the request. After `timeout` and `broken`, the
   * outcome is unknown.
   */
  readonly kind: 'refused' | 'timeout' | 'broken';

  constructor(kind: NodeFailure['kind'], message: string, cause?: unknown) {
    super(message, { cause });
    this.kind = kind;
  }
}

/**
 * A node does not accept this service, because their clocks or keys differ. The node did not execute the request;
 * another node may accept the request.
 */
export class NotAccepted extends NodeFailure {
  constructor(reason: string) {
    super('refused', reason);
  }
}

/** A request was not sent, because the node still works on too many other requests. */
export class NodeBusy extends NodeFailure {
  constructor(url: string) {
    super('refused', `${url} is busy with other calls`);
  }
}

/** undici's codes for a stream that has been silent for too long. */
const timeouts = new Set(['UND_ERR_HEADERS_TIMEOUT', 'UND_ERR_BODY_TIMEOUT']);

/** Converts a transport error. `isSent`: whether any part of the request may have reached the node. */
export function failureOf(url: string, error: unknown, isSent: boolean): NodeFailure {
  if (error instanceof NodeFailure) return error;
  if (!(error instanceof Error)) return new NodeFailure('broken', `${url}: ${String(error)}`);
  const cause: NodeJS.ErrnoException = connectionError(error);
  const kind = timeouts.has(cause.code ?? '') ? 'timeout' : 'broken';
  return new NodeFailure(isSent ? kind : 'refused', `${url}: ${cause.message}`, cause);
}
