import type { IncomingHttpHeaders } from 'node:http';

/**
 * Returns the header `WWW-Authenticate` for a refused request. RFC 6750 section 3: no error code if the caller sent no
 * credentials.
 */
export function challenge({ authorization, 'x-api-key': apiKey }: IncomingHttpHeaders): string {
  if (apiKey !== undefined || /^apikey /i.test(authorization ?? '')) return 'ApiKey realm="grapevine"';
  return authorization === undefined ? 'Bearer realm="grapevine"' : 'Bearer realm="grapevine", error="invalid_token"';
}
