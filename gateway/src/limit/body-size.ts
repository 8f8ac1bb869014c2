import type { IncomingHttpHeaders } from 'node:http';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';

/** Returns the announced length of the body. The HTTP parser has rejected everything but a single plain number. */
export function announcedBytes({ headers }: { readonly headers: IncomingHttpHeaders }): number {
  return Number(headers['content-length'] ?? 0);
}

export function tooLarge(maxBytes: number): GrapevineError {
  return new GrapevineError('PAYLOAD_TOO_LARGE', `The body is larger than ${maxBytes} bytes.`);
}
