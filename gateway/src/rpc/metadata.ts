import type { IncomingHttpHeaders } from 'node:http';
import { isMetadata } from '../http/combined-headers.ts';
import { headersByName } from '../http/headers-by-name.ts';
import type { EdgeRequest } from '../request/request-context.ts';

/**
 * Returns the headers of a call with a list for repeated metadata, which Node has joined. Binary values are also split
 * where the client has joined the values: the C core of gRPC closes its connection, which other callers share, when a
 * binary value contains a comma.
 */
export function withSeparateLines({ headers, rawHeaders }: EdgeRequest): IncomingHttpHeaders {
  const separate = { ...headers };
  for (const [name, value] of Object.entries(headersByName(rawHeaders))) {
    const joined = headers[name];
    const lines = [value].flat();
    if (!isMetadata(name) || joined !== lines.join(', ')) continue;
    if (name.endsWith('-bin')) separate[name] = joined.split(',').map((value) => value.trim());
    else if (lines.length > 1) separate[name] = lines;
  }
  return separate;
}
