import type { Duplex } from 'node:stream';
import { catalogue } from '@grapevine/shared/errors/catalogue.ts';
import type { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { tryAgainLater } from '@grapevine/shared/web-sockets/message-budget.ts';
import { maxShortPayload, opcodes, serverFrame } from './client-frames.ts';
import { lingeringClose } from './linger.ts';

/**
 * Close codes of `graphql-transport-ws` (PROTOCOL.md of graphql-ws). The protocol's clients give up only after
 * `badRequest`. After `forbidden`, these clients ask for `connectionParams` again, which may then have a new token.
 */
const badRequest = 4400;
const forbidden = 4403;
const initTimeout = 4408;

/** Closes a WebSocket that speaks `graphql-transport-ws`. The reason is `CODE: message`, as far as it fits. */
export function closeWithError(connection: Duplex, error: GrapevineError): void {
  const payload = Buffer.alloc(maxShortPayload);
  const codeBytes = payload.writeUInt16BE(closeCodeOf(error));
  // Writes only whole characters.
  const reasonBytes = payload.write(`${error.code}: ${error.message}`, codeBytes);
  lingeringClose(connection, serverFrame(opcodes.close, payload.subarray(0, codeBytes + reasonBytes)));
}

function closeCodeOf({ code, status }: GrapevineError): number {
  if (status === 408) return initTimeout;
  if (catalogue[code].retryable) return tryAgainLater;
  return status === 401 || status === 403 ? forbidden : badRequest;
}
