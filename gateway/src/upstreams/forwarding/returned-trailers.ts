import type { IncomingHttpHeaders } from 'node:http';
import type { RequestContext } from '../../request/request-context.ts';
import { returnedExtraHeaders } from './forwarded-headers.ts';

/**
 * `# $ & + , / : ; = ? @`. gRPC does not require escaping these characters. Connect escapes them, and the gRPC library
 * for Node does not unescape them.
 */
const needlessEscapes = /%(?:2[346BCF]|3[ABDF]|40)/g;

/** Returns the trailers of an upstream for the client, as alternating names and values. */
export function returnedTrailers(trailers: IncomingHttpHeaders, context: RequestContext): string[] {
  const message = trailers['grpc-message'];
  if (typeof message !== 'string') return returnedExtraHeaders(trailers, context);
  const unescaped = message.replace(needlessEscapes, decodeURIComponent);
  return returnedExtraHeaders({ ...trailers, 'grpc-message': unescaped }, context);
}
