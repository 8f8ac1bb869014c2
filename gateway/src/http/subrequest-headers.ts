import type { IncomingHttpHeaders } from 'node:http';

/** These headers are about the client's body, its protocol, or its copy of the response. */
const notInherited = /^(?:content-|if-|grpc-|connect-|sec-websocket-)|^(?:range|expect|transfer-encoding|upgrade)$/;

/**
 * Returns the headers of a client that also apply to a GET which the gateway sends in the client's name to another
 * resource.
 */
export function subrequestHeaders(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !notInherited.test(name)));
}
