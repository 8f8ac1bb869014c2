import type { CorsConfig } from '@grapevine/shared/config/gateway/cors-schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { RequestContext, Step } from '../../request/request-context.ts';

/**
 * Implements the CORS protocol of the Fetch standard: tells browsers which origins may send requests and read
 * responses, and answers their preflight requests. Other origins get no CORS headers, so that browsers withhold the
 * response from their pages. Returns undefined if no origins are configured.
 */
export function cors(config: CorsConfig | undefined): Step | undefined {
  if (config === undefined) return undefined;
  const isOpen = config.origins.includes('*');
  const isListed = originMatcher(config.origins);
  return ({ context, headers, method }, response, next) => {
    // Also without an origin: a cache must not use that response for a page.
    context.setResponseHeader('vary', 'origin');
    const { origin } = headers;
    if (origin === undefined) return next();
    const isPreflight = method === 'OPTIONS' && headers['access-control-request-method'] !== undefined;
    if (isOpen || isListed(origin)) allow(context, config, isOpen ? '*' : origin);
    else if (isPreflight) throw new GrapevineError('FORBIDDEN', `gateway.cors.origins does not contain ${origin}.`);
    if (!isPreflight) return next();
    context.setResponseHeader('vary', 'origin, access-control-request-method, access-control-request-headers');
    response.writeHead(204, [
      ...context.responseHeaders,
      'access-control-allow-methods',
      config.methods.join(', '),
      'access-control-allow-headers',
      config.requestHeaders.join(', '),
      'access-control-max-age',
      String(config.maxAgeSeconds),
    ]);
    response.end();
  };
}

/** Returns a test for the origins and patterns in `listed`. The entry `*` is not a pattern. */
export function originMatcher(listed: readonly string[]): (origin: string) => boolean {
  const sources = listed.map((origin) =>
    origin
      .replace(/[.+*[\]]/g, '\\$&')
      .replace('//\\*', '//[a-z0-9_-]+(\\.[a-z0-9_-]+)*')
      .replace(/:\\\*$/, '(:\\d{1,5})?'),
  );
  const pattern = new RegExp(`^(${sources.join('|')})$`);
  return (origin) => origin !== '' && pattern.test(origin);
}

function allow(context: RequestContext, { credentials, exposedHeaders }: CorsConfig, origin: string): void {
  context.setResponseHeader('access-control-allow-origin', origin);
  if (credentials) context.setResponseHeader('access-control-allow-credentials', 'true');
  if (exposedHeaders.length > 0) context.setResponseHeader('access-control-expose-headers', exposedHeaders.join(', '));
  // Allowed origins may also read resources that they load without CORS.
  context.setResponseHeader('cross-origin-resource-policy', 'cross-origin');
}
