import type { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { RequestContext } from '../request/request-context.ts';
import { connectError } from './connect-error.ts';
import { grpcTrailers } from './grpc-error.ts';

/** Flag of the last message of a response, which contains its status. */
const endFlags = { connect: 0x02, 'grpc-web': 0x80 };

/** Returns the message that ends a response with `error`. As with gRPC, the HTTP status of the response is 200. */
export function lastMessage(
  protocol: keyof typeof endFlags,
  error: GrapevineError,
  context: RequestContext,
): Buffer<ArrayBuffer> {
  // Also sets the status in the access log.
  const trailers = grpcTrailers(error, context);
  const lines = trailers.map((text, i) => (i % 2 === 0 ? `${text}: ` : `${text}\r\n`));
  const text = protocol === 'connect' ? JSON.stringify({ error: connectError(error, context) }) : lines.join('');
  const prefix = Buffer.alloc(5);
  prefix.writeUInt8(endFlags[protocol]);
  prefix.writeUInt32BE(Buffer.byteLength(text), 1);
  return Buffer.concat([prefix, Buffer.from(text)]);
}
