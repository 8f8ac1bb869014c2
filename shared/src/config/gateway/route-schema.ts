import { z } from 'zod';
import { rateSchema } from '../../contracts/edge/rate.ts';
import { scopes } from '../../contracts/scopes.ts';
import { isOwnScope } from '../../identity/own-scopes.ts';
import { hostPattern, intBetween, networks } from '../fields.ts';
import { compose } from './compose-schema.ts';
import { corsRules } from './cors-schema.ts';
import { byHeaderName, headerName } from './header-names.ts';
import { allMethods, usualMethods } from './methods.ts';
import { keepableHeaders, largestBodyBytes, longestSilenceMs, withTransparentDefaults } from './transparent.ts';

/** Each request is compared with the routes in order, so their number is limited. */
const maxRoutes = 256;

const method = z.enum(allMethods);
const oneScope = z.string().refine((text) => scopes.some((one) => one === text) || isOwnScope(text), {
  error: `expected one of ${scopes.join(', ')}, or a scope of your own such as orders:read`,
});
const scope = z.union([oneScope, z.array(oneScope).min(1)]);
const name = z.string().regex(/^[a-z0-9-]{1,63}$/, 'expected 1 to 63 of a-z 0-9 -');
/** Literal segments, `{name}` for any one segment, and `/**` at the end for everything below. */
const pathPattern = z
  .string()
  .max(512)
  .regex(
    /^(?:\/(?:\*\*)?|(?:\/(?!\.{1,2}(?:\/|$))(?:[\w.~!$&'()+,=:@-]+|\{[a-z]+\}))+(?:\/(?:\*\*)?)?)$/,
    'expected a path such as /mobile/v1/topics/{topic}/**',
  );

const headerValue = z.string().regex(/^[\x21-\x7e]([\x20-\x7e]{0,1000}[\x21-\x7e])?$/, 'expected printable ASCII');
/** Headers that delimit messages or identify the caller; routes cannot rewrite them. */
const reserved =
  /^(authorization|connection|content-length|expect|forwarded|grapevine-.*|host|keep-alive|proxy-.*|sec-websocket-.*|te|trailer|transfer-encoding|upgrade|via|x-forwarded-.*|x-request-id|.*_.*)$/;
const rewritableOr = (...allowed: readonly string[]) =>
  headerName.refine((value) => !reserved.test(value) || allowed.includes(value), {
    error: 'this header is the gateway’s own and cannot be rewritten',
  });
const rewritableName = rewritableOr();
/** The reserved headers that a route can set for its upstream. */
const upstreamHeaders = ['host', 'authorization', 'x-forwarded-port'] as const;
const headerRules = (settable: z.ZodString) =>
  z.strictObject({
    set: byHeaderName(settable, headerValue).prefault({}).describe('Headers to add or replace.'),
    remove: z.array(rewritableName).max(64).default([]).describe('Headers to remove.'),
  });

const keptName = z.preprocess(
  (written: (typeof keepableHeaders)[number]) => (typeof written === 'string' ? written.toLowerCase() : written),
  z.enum(keepableHeaders),
);

const headerCondition = z.union([
  z.literal('absent'),
  z.literal('present'),
  z.strictObject({ contains: headerValue.describe('Text that the value must contain.') }),
  z.strictObject({ equals: headerValue.describe('Text that the value must be.') }),
]);

/**
 * Scopes by method: `read` applies to GET, HEAD and OPTIONS, `write` to all other methods. A method's own entry
 * overrides both. One scope of a list is enough.
 */
const scopeRules = z.strictObject({
  read: scope.describe('For GET, HEAD and OPTIONS.'),
  write: scope.describe('For all other methods.'),
  ...Object.fromEntries(
    usualMethods.map((one) => [one, scope.optional().describe(`For ${one}, instead of \`read\` or \`write\`.`)]),
  ),
} as { read: typeof scope; write: typeof scope } & Record<(typeof usualMethods)[number], z.ZodOptional<typeof scope>>);

const scopeForAll = scope.transform((needed): z.output<typeof scopeRules> => ({ read: needed, write: needed }));

/** The most headers that pass claims on. They share the 16 KiB that most servers accept for a request's headers. */
const maxClaimHeaders = 16;

/** Authentication proxies also name their user in headers such as `X-Forwarded-User`. */
const userHeader = /^(authorization|x-forwarded-(?!(for|host|prefix|proto)$).*)$/;
/** `cookie` cannot be copied: no route forwards a copied header from clients, and other services need their cookies. */
const copiedName = headerName.refine(
  (value) => value !== 'cookie' && (!reserved.test(value) || userHeader.test(value)),
  {
    error: 'this header cannot be copied; expected one that describes the user, such as x-user',
  },
);

const forwardAuth = z.strictObject({
  upstream: name.describe('The service to ask: a name under gateway.upstreams.'),
  path: z
    .string()
    .regex(/^\/[\x21\x22\x24-\x7e]*$/, 'expected a path such as /check or /check?group=staff')
    .max(512)
    .default('/')
    .describe('Path and query of the GET that it receives.'),
  copyHeaders: z
    .array(copiedName)
    .max(maxClaimHeaders)
    .default([])
    .describe('Headers of its 2xx response that the route’s upstream receives. Clients cannot supply them.'),
  timeoutMs: intBetween(10, 60_000)
    .default(5_000)
    .describe('Time until its response must begin, including retries. Higher: more requests wait while it hangs.'),
});
export type ForwardAuthConfig = z.output<typeof forwardAuth>;

const expectedRedirect = 'expected a path of this site, or a URL such as https://docs.example/start';

const date = z.iso.date();

const routeSchema = z
  .strictObject({
    name: name.describe('Name in logs, metrics and on the admin listener.'),
    hosts: z.array(hostPattern).min(1).max(64).optional().describe('Host names that the route serves. Default: all.'),
    path: pathPattern.describe(
      'Literal segments, {name} for any one segment (an encoded slash in it is data), /** for everything below.',
    ),
    methods: z
      .array(method)
      .min(1)
      .default([...usualMethods])
      .describe(
        'Allowed methods. Others get 405, unless a later route accepts them. With the default, the rules of the route apply to these too.',
      ),
    headers: byHeaderName(headerName, headerCondition)
      .prefault({})
      .describe(
        'Conditions on request headers: absent, present, {contains: text} or {equals: text}. The route matches only if all are true.',
      ),
    developmentOnly: z.boolean().default(false).describe('Enables the route only if bffWeb.mode is development.'),
    upstream: name.optional().describe('Upstream that receives the requests: a name under gateway.upstreams.'),
    optional: z
      .boolean()
      .default(false)
      .describe('Leaves the route out if its upstream is not configured, instead of rejecting the configuration.'),
    redirect: z
      .string()
      .regex(/^(?:https?:\/)?\/(?![/\\])[\x21-\x7e]*$/, { error: expectedRedirect, abort: true })
      .refine((target) => target.startsWith('/') || URL.canParse(target), expectedRedirect)
      .max(512)
      .optional()
      .describe('Redirects to this path or URL with 302; use instead of `upstream`.'),
    respond: z
      .strictObject({
        status: intBetween(200, 599).default(200).describe('Its status.'),
        body: z
          .string()
          .max(65_536)
          .default('')
          .describe('Its body: plain text, unless `responseHeaders` sets a type.'),
      })
      .optional()
      .describe(
        'A fixed response. Beside `upstream`, as for maintenance, the route forwards nothing but still guards its paths there.',
      ),
    compose,
    transparent: z
      .boolean()
      .default(false)
      .describe(
        'Changes the defaults of other options, so that a service’s traffic is left alone: its Host, methods, paths, headers, WebSockets, large bodies and slow responses. It also passes on method overrides, and adds no security headers.',
      ),
    engine: z
      .enum(['proxy', 'dispatch', 'http2'])
      .default('proxy')
      .describe(
        'How the upstream gets requests: by HTTP/1.1 with http-proxy-middleware (proxy) or with undici (dispatch), which needs less CPU time for short requests; or by HTTP/2 (http2), which gRPC needs.',
      ),
    webSockets: z.boolean().default(false).describe('Whether clients may open WebSockets on this route.'),
    scopes: z
      .union([z.enum(['public', 'authenticated']), scopeForAll, scopeRules])
      .describe(
        'Scopes of which a caller needs one, for all methods or by method. public: needs no token; authenticated: any valid token or API key.',
      ),
    forwardAuth: forwardAuth
      .optional()
      .describe('Asks another service whether to admit each request. Applies in addition to `scopes`.'),
    optionalToken: z.boolean().default(false).describe('Whether a public route checks credentials if they are sent.'),
    apiKeyHeader: rewritableName
      .optional()
      .describe(
        'A further header for API keys, which no route forwards. If it is sent, `Authorization` is not checked.',
      ),
    pages: z
      .boolean()
      .default(false)
      .describe(
        'Whether the session cookie alone admits navigations, and the requests of pages of the same origin. A navigation without a session goes to the sign-in. GET must then change nothing.',
      ),
    ipAccess: z
      .strictObject({
        allow: networks.describe('Addresses and networks that may use the route; empty allows all.'),
        deny: networks.describe('Addresses and networks to reject, even if `allow` contains them.'),
      })
      .optional()
      .describe('Applies in addition to gateway.ipAccess.'),
    cors: z
      .union([z.literal('upstream'), corsRules])
      .optional()
      .describe('Replaces gateway.cors. upstream: the service gets preflight requests, and its own headers apply.'),
    compress: z.boolean().default(false).describe('Compresses responses with text by Brotli, gzip or deflate.'),
    rawPaths: z.boolean().default(false).describe('Passes on paths with `;`, `%2F`, `//` or double encoding.'),
    rate: rateSchema
      .optional()
      .describe(
        'Rate limit per principal, or per address on public routes. The limits under gateway.rateLimit also apply.',
      ),
    maxInFlight: intBetween(1, 1_000_000)
      .optional()
      .describe(
        'Maximum concurrent requests and streams on this route in each process; further ones get 503. Default: no separate limit.',
      ),
    priority: z
      .enum(['normal', 'high'])
      .default('normal')
      .describe('Requests on routes with priority high are still accepted while an overloaded gateway rejects others.'),
    maxBodyBytes: intBetween(0, largestBodyBytes)
      .optional()
      .describe(
        'Largest request body in bytes. Long ones are streamed, in constant memory. Default: gateway.maxBodyBytes.',
      ),
    timeoutMs: intBetween(10, longestSilenceMs)
      .optional()
      .describe(
        'Longest time without data from the upstream, before and during a response. Default: gateway.upstreamTimeoutMs.',
      ),
    deadlineMs: intBetween(10, 3_600_000)
      .optional()
      .describe('Time until the response must begin, including retries. Default: gateway.deadlineMs.'),
    hedgeAfterMs: intBetween(1, 60_000)
      .optional()
      .describe(
        'Sends a request that is safe to retry to a second instance if the first has not responded after this time. Default: never. Lower: shorter tail latency, more load.',
      ),
    longPoll: z
      .boolean()
      .default(false)
      .describe(
        'Whether the upstream waits for news before it responds. Such a request ends early when its credential becomes invalid or the gateway stops, and a half-open breaker does not wait for it.',
      ),
    longPollWord: z
      .string()
      .regex(/^\w{1,64}$/, 'expected a word such as wait')
      .optional()
      .describe(
        'For a route with `longPoll` that also has quick requests: the upstream waits only if the URL or the body contains this word. Other requests are forwarded as on a route without `longPoll`, so they count against an instance if they hang. Default: all may wait.',
      ),
    cache: z
      .boolean()
      .default(false)
      .describe(
        'Caches responses as their headers allow (RFC 9111), and sends identical concurrent reads to the upstream only once.',
      ),
    rewrite: z
      .string()
      .regex(/^(\/([\w.~!$&'()+,=:@-]+|\{[a-z]+\}))*\/?$/, 'expected a path such as /v2 or /users/{id}, or /')
      .max(512)
      .optional()
      .describe(
        'Replaces the literal segments at the start of `path`. With a {name} of `path`, it replaces all but `/**`.',
      ),
    requestHeaders: headerRules(rewritableOr(...upstreamHeaders))
      .prefault({})
      .describe(
        'Changes to the headers that the upstream receives. `set` can also have `host`, `authorization` and `x-forwarded-port`.',
      ),
    keepHeaders: z
      .array(keptName)
      .prefault([])
      .describe(
        'Headers that the upstream receives as the client sent them; `*_*` is all names with an underscore. Default: its own host, and no credentials.',
      ),
    claimHeaders: byHeaderName(rewritableName, z.string().min(1).max(256))
      .refine((claims) => Object.keys(claims).length <= maxClaimHeaders, `expected at most ${maxClaimHeaders} headers`)
      .prefault({})
      .describe(
        'Headers with claims of the token, such as {x-user-email: email}; percent-encoded. No route forwards these headers from clients.',
      ),
    responseHeaders: headerRules(rewritableName)
      .prefault({})
      .describe('Changes to the response headers that the client receives.'),
    answerHeaders: headerRules(rewritableName)
      .optional()
      .describe('Another name for `responseHeaders`. A route cannot have both.'),
    deprecation: z
      .strictObject({
        since: date.describe('Date of the deprecation, sent as Deprecation (RFC 9745).'),
        sunset: date.optional().describe('Date of removal, sent as Sunset (RFC 8594).'),
        link: z
          .string()
          .regex(/^[\x21-\x3b\x3d\x3f-\x7e]+$/)
          .max(512)
          .optional()
          .describe('Page that describes the replacement, sent as Link.'),
      })
      .optional()
      .describe('Marks the route as deprecated.'),
  })
  .refine((route) => [route.upstream ?? route.respond, route.redirect, route.compose].filter(Boolean).length === 1, {
    error: 'expected either upstream or redirect or compose or respond; only upstream and respond can be combined',
  })
  .overwrite(({ answerHeaders, ...route }) => ({ ...route, responseHeaders: answerHeaders ?? route.responseHeaders }))
  // A composed route only reads.
  .overwrite((route) =>
    route.compose === undefined ? route : { ...route, methods: route.methods.filter((one) => one === 'GET') },
  )
  .refine((route) => route.compose === undefined || route.methods.length > 0, {
    path: ['methods'],
    error: 'expected GET, because a composed route only reads',
  })
  .refine((route) => route.redirect === undefined || route.scopes === 'public', {
    path: ['scopes'],
    error: 'expected public, because redirects need no token',
  })
  .refine((route) => route.redirect === undefined || route.forwardAuth === undefined, {
    path: ['forwardAuth'],
    error: 'has no effect on a redirect; set it on the route that the redirect leads to',
  })
  .refine((route) => !route.transparent || route.upstream !== undefined, {
    path: ['transparent'],
    error: 'has no effect on a route without an upstream',
  })
  .refine((route) => route.engine === 'proxy' || !route.keepHeaders.includes('host'), {
    path: ['keepHeaders'],
    error: 'only the engine proxy can keep host; the others send it as x-forwarded-host',
  })
  .refine((route) => route.engine === 'proxy' || route.requestHeaders.set['host'] === undefined, {
    path: ['requestHeaders', 'set', 'host'],
    error: 'only the engine proxy can set host',
  })
  .refine(({ keepHeaders, requestHeaders }) => keepHeaders.every((one) => requestHeaders.set[one] === undefined), {
    path: ['keepHeaders'],
    error: 'expected no header that requestHeaders sets',
  })
  .refine(({ path, rewrite }) => rewrite?.split('/').every((one) => one[0] !== '{' || path.includes(one)) ?? true, {
    path: ['rewrite'],
    error: 'expected only parameters that path has',
  })
  .refine((route) => route.cors !== 'upstream' || (route.upstream !== undefined && route.methods.includes('OPTIONS')), {
    path: ['cors'],
    error: 'expected an upstream, and OPTIONS among the methods, for its preflight requests',
  })
  .refine((route) => !route.optionalToken || route.scopes === 'public', {
    path: ['scopes'],
    error: 'expected public, because the token is optional',
  })
  .refine((route) => !route.cache || !route.optionalToken, {
    path: ['cache'],
    error: 'expected false, because callers with a token would get the responses for those without',
  })
  .refine((route) => Object.keys(route.claimHeaders).length === 0 || route.scopes !== 'public' || route.optionalToken, {
    path: ['claimHeaders'],
    error: 'a public route reads no token; expected scopes: authenticated, or a scope, or optionalToken: true',
  })
  .refine(
    ({ cache, keepHeaders, claimHeaders }) =>
      !cache || !(keepHeaders.includes('authorization') || Object.keys(claimHeaders).length > 0),
    {
      path: ['cache'],
      error: 'expected false, because responses could depend on claimHeaders or on the kept authorization',
    },
  )
  .refine((route) => !route.cache || !route.keepHeaders.includes('x-api-key'), {
    path: ['cache'],
    error: 'expected false, because responses could depend on the x-api-key that keepHeaders or transparent keeps',
  })
  .refine((route) => !route.cache || (route.forwardAuth?.copyHeaders.length ?? 0) === 0, {
    path: ['cache'],
    error: 'expected false, because responses could depend on forwardAuth.copyHeaders',
  });

export type GatewayRouteConfig = Omit<z.output<typeof routeSchema>, 'answerHeaders'>;
export type RouteInput = z.input<typeof routeSchema>;

/** Checks the route as it was written, because `routeSchema` cannot tell `responseHeaders: {}` from the default. */
const writtenRoute = z.preprocess((written: unknown, context) => {
  if (typeof written === 'object' && written !== null && 'answerHeaders' in written && 'responseHeaders' in written) {
    const message = 'is another name for responseHeaders, which is also set; keep only responseHeaders';
    context.addIssue({ code: 'custom', path: ['answerHeaders'], message });
  }
  return withTransparentDefaults(written);
}, routeSchema);

/** Routes in the order in which they are matched. */
export const routeList = z.array(writtenRoute).max(maxRoutes);
