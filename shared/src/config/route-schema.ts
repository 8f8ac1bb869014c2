import { z } from 'zod';
import { operations } from '../contracts/operations.ts';
import { scopes } from '../identity/scopes.ts';

/** Each request is compared with the routes in order, so their number is limited. */
const maxRoutes = 256;
const methods = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS'] as const;

const method = z.enum(methods);
const scope = z.union([z.enum(scopes), z.array(z.enum(scopes)).min(1)]);
const name = z.string().regex(/^[a-z0-9-]{1,63}$/, 'expected 1 to 63 of a-z 0-9 -');
/** Literal segments, `{name}` for any one segment, and `/**` at the end for everything below. */
const pathPattern = z
  .string()
  .max(512)
  .regex(
    /^(?:\/(?:\*\*)?|(?:\/(?!\.{1,2}(?:\/|$))(?:[\w.~!$&'()+,=:@-]+|\{[a-z]+\}))+(?:\/(?:\*\*)?)?)$/,
    'expected a path such as /mobile/v1/topics/{topic}/**',
  );
const hostPattern = z
  .string()
  .regex(
    /^(\*\.)?[a-z0-9-]+(\.[a-z0-9-]+)*$/,
    'expected a host name in lower case without a port, optionally after *.',
  );

/** RFC 9110 section 5.6.2, in lower case. */
const headerName = z.string().regex(/^[a-z0-9!#$%&'*+.^`|~-]{1,64}$/, 'expected a header name in lower case');
const headerValue = z.string().regex(/^[\x21-\x7e]([\x20-\x7e]{0,1000}[\x21-\x7e])?$/, 'expected printable ASCII');
/** Headers that delimit messages or identify the caller; routes cannot rewrite them. */
const reserved =
  /^(authorization|connection|content-length|expect|forwarded|grapevine-.*|host|keep-alive|proxy-.*|sec-websocket-.*|te|trailer|transfer-encoding|upgrade|via|x-forwarded-.*|x-request-id|.*_.*)$/;
const rewritableName = headerName.refine((value) => !reserved.test(value), {
  error: 'this header is the gateway’s own and cannot be rewritten',
});
const headerRules = z
  .strictObject({
    set: z.record(rewritableName, headerValue).default({}).describe('Headers to add or replace.'),
    remove: z.array(rewritableName).max(64).default([]).describe('Headers to remove.'),
  })
  .prefault({});

const headerCondition = z.union([
  z.literal('absent'),
  z.literal('present'),
  z.strictObject({ contains: headerValue }),
  z.strictObject({ equals: headerValue }),
]);

/**
 * Scopes by method: `read` applies to GET, HEAD and OPTIONS, `write` to all others. A method's own entry overrides both. One scope of a list is
 * enough.
 */
const scopeRules = z.strictObject({
  read: scope,
  write: scope,
  ...Object.fromEntries(methods.map((one) => [one, scope.optional()])),
} as { read: typeof scope; write: typeof scope } & Record<(typeof methods)[number], z.ZodOptional<typeof scope>>);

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
      .default([...methods])
      .describe('Allowed methods. Others get 405, unless a later route accepts them.'),
    headers: z
      .record(headerName, headerCondition)
      .default({})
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
      .regex(/^\/(?![/\\])[\x21-\x7e]*$/, 'expected a path of this site')
      .max(512)
      .optional()
      .describe('Redirects to this path with 302; use instead of `upstream`.'),
    engine: z
      .enum(['proxy', 'dispatch', 'http2'])
      .default('proxy')
      .describe(
        'How the upstream gets requests: by HTTP/1.1 with http-proxy-middleware (proxy) or with undici (dispatch), which needs less processor time for short requests; or by HTTP/2 (http2), which gRPC needs.',
      ),
    webSockets: z.boolean().default(false).describe('Whether clients may open WebSockets on this route.'),
    scopes: z
      .union([z.literal('public'), scopeRules])
      .describe('Scopes that a token must have; public routes need no token.'),
    rate: z
      .strictObject({
        perSecond: z.int().min(1).max(10_000_000).describe('Sustained requests per second.'),
        burst: z.int().min(1).max(10_000_000).describe('Requests that may arrive in a burst; at least `perSecond`.'),
      })
      .refine((value) => value.burst >= value.perSecond, {
        path: ['burst'],
        error: 'expected at least as many as perSecond',
      })
      .optional()
      .describe(
        'Rate limit per principal, or per address on public routes. The limits under gateway.rateLimit also apply.',
      ),
    maxInFlight: z
      .int()
      .min(1)
      .max(1_000_000)
      .optional()
      .describe(
        'Maximum concurrent requests and streams on this route in each process; further ones get 503. Default: no separate limit.',
      ),
    priority: z
      .enum(['normal', 'high'])
      .default('normal')
      .describe('Requests on routes with priority high are still accepted while an overloaded gateway rejects others.'),
    maxBodyBytes: z
      .int()
      .min(0)
      .max(64 * 1024 * 1024)
      .optional()
      .describe('Largest request body in bytes. Default: gateway.maxBodyBytes.'),
    timeoutMs: z
      .int()
      .min(10)
      .max(600_000)
      .optional()
      .describe(
        'Longest time without data from the upstream, before and during a response. Default: gateway.upstreamTimeoutMs.',
      ),
    deadlineMs: z
      .int()
      .min(10)
      .max(3_600_000)
      .optional()
      .describe('Time until the response must begin, including retries. Default: gateway.deadlineMs.'),
    hedgeAfterMs: z
      .int()
      .min(1)
      .max(60_000)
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
    cache: z
      .boolean()
      .default(false)
      .describe(
        'Caches responses as their headers allow (RFC 9111), and sends identical concurrent reads to the upstream only once.',
      ),
    rewrite: z
      .string()
      .regex(/^(\/[\w.~!$&'()+,=:@-]+)*$/, 'expected a path such as /v2, or nothing')
      .max(512)
      .optional()
      .describe('Replaces the literal segments at the start of `path`.'),
    requestHeaders: headerRules.describe('Changes to the headers that the upstream receives.'),
    answerHeaders: headerRules.describe('Changes to the response headers that the client receives.'),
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
  .refine((route) => (route.upstream === undefined) !== (route.redirect === undefined), {
    error: 'expected either upstream or redirect',
  })
  .refine((route) => route.redirect === undefined || route.scopes === 'public', {
    path: ['scopes'],
    error: 'expected public, because redirects need no token',
  });

export type GatewayRouteConfig = z.output<typeof routeSchema>;
type RouteInput = z.input<typeof routeSchema>;

const pages = ['GET', 'HEAD'] as const;
const startPage: Pick<RouteInput, 'redirect' | 'scopes' | 'methods'> = {
  redirect: '/console/',
  scopes: 'public',
  methods: [...pages],
};
const readersAndWriters = [operations.readPage.scope, operations.publish.scope];
const schemaUsers = [...operations.readSchema.scope];
/** Each field of the GraphQL schema also requires its own scope. */
const webApi: RouteInput = {
  name: 'web',
  path: '/web/**',
  upstream: 'web',
  webSockets: true,
  scopes: { read: readersAndWriters, write: readersAndWriters },
};
/** Short calls are most of the traffic, and `dispatch` forwards them in less processor time. */
const mobileCalls = { upstream: 'mobile', engine: 'dispatch' } as const;
const mobileApi: RouteInput = {
  ...mobileCalls,
  name: 'mobile',
  path: '/mobile/v1/**',
  cache: true,
  scopes: { read: operations.readPage.scope, write: operations.publish.scope, DELETE: operations.erase.scope },
};
/** Calls of services. Their protocols send reads as POST too, so the path decides which scope a call needs. */
const calls = (name: string, path: string, needed: RouteInput['scopes']): RouteInput => ({
  name,
  path,
  methods: ['GET', 'POST'],
  upstream: 'service',
  engine: 'http2',
  optional: true,
  scopes: needed,
});
const only = (one: z.output<typeof scope>): RouteInput['scopes'] => ({ read: one, write: one });

/** Schemas of messages: who may read or write a topic may read its schema and check messages with it. */
const schemasApi: RouteInput = {
  ...mobileCalls,
  name: 'mobile-schemas',
  path: '/mobile/v1/schemas',
  scopes: { read: schemaUsers, write: operations.setSchema.scope, POST: schemaUsers },
};

/** Nodes check the permissions for the group and its topics. */
const queuesApi: RouteInput = {
  ...mobileCalls,
  name: 'mobile-queues',
  path: '/mobile/v1/queues',
  scopes: only(operations.lease.scope),
};

/**
 * The default routes; the first match applies. Their scopes depend only on path and method. Scopes that depend on a request's
 * content, such as those for GraphQL mutations, are enforced by the BFF, which reads them from the identity header.
 */
const defaultRoutes: RouteInput[] = [
  { ...startPage, name: 'start', path: '/' },
  // Without the trailing slash, relative links on the page would resolve outside /console/.
  { ...startPage, name: 'console-folder', path: '/console' },
  // Operators need the console most while the gateway is overloaded.
  {
    name: 'console',
    path: '/console/**',
    upstream: 'web',
    cache: true,
    scopes: 'public',
    methods: [...pages],
    priority: 'high',
  },
  // A browser that opens the GraphQL URL gets the GraphiQL page, which asks for a token. The request reaches the BFF without
  // an identity, so it can return nothing but the page.
  {
    name: 'graphiql',
    path: '/web/graphql',
    methods: [...pages],
    headers: { authorization: 'absent', upgrade: 'absent', accept: { contains: 'text/html' } },
    developmentOnly: true,
    upstream: 'web',
    scopes: 'public',
  },
  { ...webApi, name: 'web-events', headers: { accept: { contains: 'text/event-stream' } } },
  { ...webApi, engine: 'dispatch' },
  {
    ...mobileApi,
    name: 'mobile-cluster',
    path: '/mobile/v1/cluster/**',
    cache: false,
    scopes: { read: operations.heads.scope, write: operations.repair.scope },
  },
  ...['openapi.json', 'docs'].map(
    (page): RouteInput => ({
      name: page === 'docs' ? 'mobile-docs' : 'mobile-openapi',
      path: `/mobile/v1/${page}`,
      methods: [...pages],
      upstream: 'mobile',
      cache: true,
      scopes: 'public',
    }),
  ),
  // With a cache, a request that joined another client's identical one could wait twice as long.
  { ...mobileApi, name: 'mobile-sync', path: '/mobile/v1/sync', engine: 'proxy', cache: false, longPoll: true },
  {
    ...mobileCalls,
    name: 'mobile-signals',
    path: '/mobile/v1/topics/{topic}/signals',
    methods: [...pages],
    engine: 'proxy',
    longPoll: true,
    scopes: only(operations.readPage.scope),
  },
  // DELETE leaves a topic, and erases nothing.
  {
    ...mobileCalls,
    name: 'mobile-presence',
    path: '/mobile/v1/topics/{topic}/presence/{session}',
    scopes: only(operations.publish.scope),
  },
  { ...mobileApi, name: 'mobile-topic', path: '/mobile/v1/topics/{topic}/**' },
  schemasApi,
  { ...schemasApi, name: 'mobile-schema', path: '/mobile/v1/schemas/{pattern}/**' },
  queuesApi,
  { ...queuesApi, name: 'mobile-queue', path: '/mobile/v1/queues/{group}/**' },
  mobileApi,
  calls('service-publish', '/grapevine.v1.Messages/Publish', only(operations.publish.scope)),
  calls('service-publish-stream', '/grapevine.v1.Messages/PublishStream', only(operations.publish.scope)),
  calls('service-messages', '/grapevine.v1.Messages/**', only(operations.readPage.scope)),
  { ...calls('service-lease', '/grapevine.v1.Queues/Lease', only(operations.lease.scope)), longPoll: true },
  calls('service-queues', '/grapevine.v1.Queues/**', only(operations.lease.scope)),
  calls('service-signal', '/grapevine.v1.Presence/SendSignal', only(operations.publish.scope)),
  calls('service-join', '/grapevine.v1.Presence/Join', only(operations.publish.scope)),
  calls('service-presence', '/grapevine.v1.Presence/**', only(operations.readPage.scope)),
  calls('service-cluster', '/grapevine.v1.Cluster/**', only(operations.heads.scope)),
  calls('service-health', '/grpc.health.v1.Health/**', 'public'),
  calls('service-reflection', '/grpc.reflection.v1.ServerReflection/**', 'public'),
  calls('service-reflection-alpha', '/grpc.reflection.v1alpha.ServerReflection/**', 'public'),
];

export const routes = z
  .array(routeSchema)
  .max(maxRoutes)
  .superRefine((list, context) => {
    const seen = new Set<string>();
    for (const [index, route] of list.entries()) {
      if (seen.has(route.name)) {
        context.addIssue({ code: 'custom', path: [index, 'name'], message: `two routes are called ${route.name}` });
      }
      seen.add(route.name);
    }
  })
  .prefault(defaultRoutes)
  .describe('Routes in order; the first one whose host, path, headers and method match handles the request.');
