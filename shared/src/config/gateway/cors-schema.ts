import { z } from 'zod';
import { cellHeader } from '../../contracts/edge/cells.ts';
import { atomicHeader, consistencyHeader, inOrderHeader, sessionHeader } from '../../contracts/headers.ts';
import { intBetween } from '../fields.ts';

/**
 * An origin as browsers send it (RFC 6454 section 6.1): scheme, host, and the port unless it is the scheme's default.
 * Any scheme is allowed, because apps with embedded pages use custom schemes, such as `capacitor://localhost`. In a
 * pattern, `*` stands for the subdomains of a domain, or for the port.
 */
const origin = z
  .string()
  .max(512)
  .overwrite(normalizeOrigin)
  .regex(
    /^(\*|[a-z][a-z0-9+.-]*:\/\/([a-z0-9._-]+|\*(\.[a-z0-9_-]+){2,}|\*\.localhost|\[[0-9a-f:.]+\])(:\d{1,5}|:\*)?)$/,
    'expected an origin such as https://app.example or capacitor://localhost, a pattern such as https://*.app.example or http://localhost:*, or *',
  );
const name = z
  .string()
  .regex(/^[A-Za-z0-9-]{1,64}$/, 'expected a header name such as x-user')
  .toLowerCase();

/** What the browser clients of Connect and gRPC-Web send, and what they read. */
const rpcRequestHeaders = [
  'connect-protocol-version',
  'connect-timeout-ms',
  'grpc-timeout',
  'x-grpc-web',
  'x-user-agent',
];
const rpcResponseHeaders = ['grpc-message', 'grpc-status', 'grpc-status-details-bin'];

export const corsRules = z
  .strictObject({
    origins: z
      .array(origin)
      .min(1)
      .max(256)
      .describe(
        'Origins whose pages may send requests; https://*.app.example allows subdomains, http://localhost:* any port, * all origins.',
      ),
    methods: z
      .array(z.enum(['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE']))
      .default(['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE'])
      .describe('Methods that pages of these origins may use.'),
    requestHeaders: z
      .array(name)
      .max(64)
      .default([
        'authorization',
        'content-type',
        'idempotency-key',
        'if-none-match',
        consistencyHeader,
        sessionHeader,
        cellHeader,
        inOrderHeader,
        atomicHeader,
        'traceparent',
        'tracestate',
        'x-api-key',
        'x-request-id',
        ...rpcRequestHeaders,
      ])
      .describe('Request headers that pages may send.'),
    exposedHeaders: z
      .array(name)
      .max(64)
      .default([
        'etag',
        consistencyHeader,
        'ratelimit',
        'ratelimit-policy',
        'retry-after',
        'x-request-id',
        ...rpcResponseHeaders,
      ])
      .describe('Response headers that pages may read.'),
    credentials: z
      .boolean()
      .default(false)
      .describe(
        'Whether browsers may send cookies and client certificates. Pages of these origins can then act as the user who is signed in. Tokens in `Authorization` do not need it.',
      ),
    maxAgeSeconds: intBetween(0, 86_400)
      .default(600)
      .describe(
        'How long browsers cache these rules. Higher: fewer preflight requests, but removed origins keep access for longer.',
      ),
  })
  .refine(({ origins, credentials }) => !(credentials && origins.includes('*')), {
    path: ['credentials'],
    error: 'browsers reject credentials together with the origin *; list the origins',
  });
export type CorsConfig = z.output<typeof corsRules>;

/** Returns the form that browsers send: without a trailing slash or default port, with the host in lower-case ASCII. */
function normalizeOrigin(text: string): string {
  const written = text.trim();
  const url = URL.parse(written);
  const isOrigin = /^[^/]+:\/\/[^/?#@]+\/?$/.test(written);
  return url === null || !isOrigin ? text : `${url.protocol}//${url.host.toLowerCase()}`;
}
