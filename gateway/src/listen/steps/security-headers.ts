import type { RequestContext, Step } from '../../request/request-context.ts';

/**
 * Headers for every response, except on transparent routes: no content sniffing, no framing, no referrer for other
 * origins. (With `no-referrer`, browsers would send `Origin: null` with a page's own forms.) An upstream can override
 * these headers. Each service sets the content security policy of its pages.
 */
const headers = [
  'x-content-type-options',
  'nosniff',
  'x-frame-options',
  'DENY',
  'referrer-policy',
  'same-origin',
  'cross-origin-resource-policy',
  'same-origin',
];

const names = headers.filter((_text, index) => index % 2 === 0);

/** `hstsSeconds`: how long browsers must use HTTPS; 0 omits the header. */
export function securityHeaders(hstsSeconds: number): Step {
  const all = hstsSeconds === 0 ? headers : [...headers, 'strict-transport-security', `max-age=${hstsSeconds}`];
  return ({ context }, _response, next) => {
    context.responseHeaders.push(...all);
    next();
  };
}

/**
 * Relaxes the headers for the operator's own pages: these pages may frame each other, and embedded maps and videos get
 * the origin as referrer, without which they refuse to load.
 */
export function allowOwnPages(context: RequestContext): void {
  context.setResponseHeader('x-frame-options', 'SAMEORIGIN');
  context.setResponseHeader('referrer-policy', 'strict-origin-when-cross-origin');
}

/**
 * Lets the upstream decide how browsers treat its responses. HSTS stays, because it is a rule for the whole host, which
 * belongs to the gateway's TLS.
 */
export function removeSecurityHeaders(context: RequestContext): void {
  for (const name of names) context.removeResponseHeader(name);
}
