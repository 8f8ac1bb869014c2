import { z } from 'zod';
import { defaultMaxWaitMs } from '../../http/request-pacer.ts';
import { host, hostPattern, intBetween, largestRequestBytes, networks, port } from '../fields.ts';
import { actsForCaller, allUpstreams, builtInBffs, upstreamNames } from './all-upstreams.ts';
import { auth } from './auth-schema.ts';
import { builtInRoutes } from './built-in-routes.ts';
import { cellProblems } from './cell-problems.ts';
import { cellOptions } from './cells-schema.ts';
import { corsRules } from './cors-schema.ts';
import { edgeTls } from './edge-tls-schema.ts';
import { ejection, healthCheck } from './health-schema.ts';
import { rateLimit } from './rate-limit-schema.ts';
import { revocations } from './revocations-schema.ts';
import { routeProblems } from './route-problems.ts';
import { routeList } from './route-schema.ts';
import { unmetNeeds } from './unmet-needs.ts';
import { upstream, upstreamTls } from './upstream-schema.ts';

const options = z
  .strictObject({
    standalone: z
      .boolean()
      .default(false)
      .describe(
        'Runs without a cluster: there are no BFFs, built-in routes or revocations of a cluster, and key files are optional.',
      ),
    host: host.prefault('127.0.0.1').describe('Address to listen on; 0.0.0.0 or :: for all addresses.'),
    port: port.default(8_080).describe('Port for clients.'),
    httpPort: port
      .optional()
      .describe('Port that redirects to HTTPS, and serves the challenges of ACME. Default: none.'),
    healthPath: z
      .string()
      .regex(/^\/[\w.~/-]*$/, 'expected a path such as /healthz')
      .max(512)
      .optional()
      .describe(
        'Path for health checks of load balancers on the public port. Returns 200 while the gateway is ready, else 503, so it is no liveness probe; needs no token and overrides all routes. Default: none.',
      ),
    adminHost: host
      .prefault('127.0.0.1')
      .describe(
        'Address of the admin listener. It has no authentication, and its clients can also purge the cache: use a loopback address or a network that only operators can reach.',
      ),
    adminLocalOnly: z
      .boolean()
      .default(false)
      .describe('Whether other machines get only `/healthz`, `/readyz` and `/metrics` from the admin listener.'),
    adminNames: z
      .array(hostPattern)
      .max(64)
      .default([])
      .describe(
        'Public host names by which operators call the admin listener. Addresses and private names always work.',
      ),
    adminPort: port.default(9_080).describe('Port of the admin listener, which serves health checks and metrics.'),
    workers: z
      .union([z.literal('auto'), intBetween(1, 64)])
      .default('auto')
      .describe(
        'Worker processes. auto: one per core on Linux and FreeBSD, else one. Each takes about 80 MB and has its own circuit breakers.',
      ),
    tls: edgeTls,
    http2: z
      .boolean()
      .default(true)
      .describe(
        'Offers HTTP/2 on the same port as HTTP/1.1: clients choose it in the TLS handshake, or without TLS by prior knowledge.',
      ),
    upstreamTls,
    cors: corsRules.optional().describe('Which pages of other origins may send requests (CORS). Default: none.'),
    auth,
    revocations,
    ipAccess: z
      .strictObject({
        allow: networks.describe('Addresses and networks that may send requests; empty allows all.'),
        deny: networks.describe('Addresses and networks to reject, even if `allow` contains them.'),
        trustedProxies: networks.describe(
          'Proxies in front of the gateway whose `X-Forwarded-For` and `X-Forwarded-Proto` are trusted. List only proxies that set these headers themselves.',
        ),
      })
      .prefault({})
      .describe('Which addresses may send requests, and which are proxies.'),
    upstreams: z
      .object({
        web: upstream.optional().describe('The web BFF. Default: http://127.0.0.1:8081, unless `standalone` is set.'),
        mobile: upstream
          .optional()
          .describe('The mobile BFF. Default: http://127.0.0.1:8082, unless `standalone` is set.'),
        // Configurations of earlier releases list their upstreams without `service`, and may not run the service.
        service: upstream
          .optional()
          .describe('The BFF for services. Default: http://127.0.0.1:8083 if `upstreams` is not set, else none.'),
      })
      .catchall(upstream)
      .prefault({})
      .describe('Services behind the gateway, by name: a list of URLs, or a source for service discovery.'),
    ...cellOptions,
    routes: routeList
      .prefault(builtInRoutes)
      .describe(
        'Replaces the built-in routes. The first route whose host, path, headers and method match handles the request.',
      ),
    extraRoutes: routeList
      .default([])
      .describe('Routes to your own services. They are matched in order, after the built-in routes.'),
    bffs: z
      .array(z.string())
      .max(64)
      .optional()
      .describe(
        'Names of the upstreams that are BFFs, and get an identity that every BFF accepts. Others get one that is valid only for them. Default: web, mobile, service, and the upstreams of `routes`.',
      ),
    rateLimit,
    cache: z
      .strictObject({
        maxBytes: intBetween(0, 8 * 1024 ** 3)
          .default(64 * 1024 ** 2)
          .describe(
            'Memory for cached responses in each worker, in bytes. The least recently used ones are evicted first.',
          ),
        maxEntries: intBetween(0, 1_000_000).default(10_000).describe('Cached responses in each worker.'),
        maxEntryBytes: intBetween(0, 64 * 1024 ** 2)
          .default(1024 ** 2)
          .describe(
            'Largest body to cache, in bytes. Higher: a few large responses can fill the cache, and each takes more memory while it arrives.',
          ),
        joinMs: intBetween(0, 60_000)
          .default(5_000)
          .describe(
            'Longest time that a request waits for the response to an identical request by another client. Higher: a slow upstream gets fewer requests, but one slow response delays more clients.',
          ),
      })
      .prefault({})
      .describe('Response cache for routes with `cache: true`.'),
    breaker: z
      .strictObject({
        failureRatio: z
          .number()
          .min(0.01)
          .max(1)
          .default(0.5)
          .describe(
            'Share of failed requests at which an instance is checked at once. A failed check opens its breaker.',
          ),
        volume: intBetween(1, 100_000)
          .default(20)
          .describe('Minimum number of requests in the window before the ratio applies.'),
        windowMs: intBetween(100, 600_000)
          .default(10_000)
          .describe('Time over which requests and failures are counted.'),
        resetMs: intBetween(100, 600_000)
          .default(2_000)
          .describe('Time until a trial request after a failed check or connection has opened the breaker.'),
      })
      .prefault({})
      .describe('Circuit breaker of each upstream instance.'),
    ejection: ejection.prefault({}).describe('Takes an instance that is much worse than another out of the balancing.'),
    healthCheck: healthCheck.prefault({}).describe('Active health checks of upstream instances.'),
    retry: z
      .strictObject({
        attempts: intBetween(1, 5)
          .default(3)
          .describe('Attempts for a request that is safe to retry, including the first; 1 disables retries.'),
        budgetRatio: z
          .number()
          .min(0)
          .max(1)
          .default(0.2)
          .describe(
            'Sustained retries per request, in addition to 10 per second. Higher: more load on upstreams that already fail.',
          ),
        backoffMs: intBetween(1, 10_000)
          .default(25)
          .describe('Mean delay before the first retry at the same instance; doubles with each further retry.'),
      })
      .prefault({})
      .describe('Retries of failed requests to upstreams.'),
    deadlineMs: intBetween(10, 3_600_000)
      .default(60_000)
      .describe(
        'Time until the response to a request must begin, including retries. Upstreams are told the remaining time.',
      ),
    load: z
      .strictObject({
        maxInFlight: intBetween(1, 1_000_000)
          .default(8_192)
          .describe(
            'Maximum concurrent requests in each process, without streams; further ones get 503, and a busy caller gets 429 from 90 % on. Operators may exceed it by 10 %. Higher: more memory, longer waits for all.',
          ),
        maxStreams: intBetween(1, 1_000_000)
          .default(16_000)
          .describe(
            'Maximum open WebSockets, event streams, streaming calls and long polls in each process; further ones get 503. One principal can take nine tenths. Each takes up to two file descriptors. Keep it below maxConnections, to leave room for requests.',
          ),
        maxLoopDelayMs: intBetween(10, 60_000)
          .default(defaultMaxWaitMs)
          .describe(
            'Longest time that a request waits for a busy event loop; then it gets 503. Routes and callers take turns, so the busiest are rejected. Higher: responses become slower before load shedding begins. A value above the default also applies to BFFs and nodes, after their restart.',
          ),
      })
      .prefault({})
      .describe('Load shedding.'),
    maxConnections: intBetween(1, 1_000_000)
      .default(20_000)
      .describe(
        'Maximum client connections in each process; further ones are closed. Each takes about 20 KB and a file descriptor, so check the limit for open files before raising it.',
      ),
    maxConnectionsPerAddress: intBetween(1, 1_000_000)
      .default(5_000)
      .describe(
        'Maximum client connections from one IPv4 address or one IPv6 /64 network. Trusted proxies are exempt.',
      ),
    maxBodyBytes: intBetween(1_024, 64 * 1024 * 1024)
      .default(largestRequestBytes)
      .describe('Largest request body in bytes.'),
    requestTimeoutMs: intBetween(100, 600_000)
      .default(30_000)
      .describe(
        'Time in which a request must arrive; slower ones get 408. An upload gets this time again while it brings 1,000 bytes a second. Higher: slow clients occupy connections for longer.',
      ),
    idleConnectionMs: intBetween(1_000, 86_400_000)
      .default(620_000)
      .describe(
        'Time that a client connection stays open without a request. Must exceed the idle timeout of load balancers in front of the gateway, or requests are lost; the longest common timeout is 600 s.',
      ),
    upstreamTimeoutMs: intBetween(100, 600_000)
      .default(30_000)
      .describe(
        'Longest time without data from an upstream, before and during a response. Event streams have no such limit.',
      ),
    upstreamMaxInFlight: intBetween(1, 60_000)
      .default(4_096)
      .describe(
        'Maximum concurrent requests at one upstream instance, without streams; further ones get 503, and a busy caller gets 429 from 90 % on. Each takes two sockets.',
      ),
    drainMs: intBetween(0, 60_000).default(5_000).describe('Time for open requests to finish after SIGTERM.'),
  })
  .superRefine((section, context) => {
    const known = upstreamNames(section);
    for (const problem of [...routeProblems(section, known), ...cellProblems(section), ...unmetNeeds(section)])
      context.addIssue({ code: 'custom', ...problem });
    for (const { nameInRoutes, cell, isBff } of allUpstreams(section).filter(actsForCaller)) {
      if (!isBff && !builtInBffs.includes(nameInRoutes)) continue;
      const path = [...(cell === undefined ? [] : ['cells', cell]), 'upstreams', nameInRoutes, 'actsForCaller'];
      const message = `${nameInRoutes} counts as a BFF; give your own service another name than ${builtInBffs.join(', ')}, and put its routes into extraRoutes or leave it out of bffs`;
      context.addIssue({ code: 'custom', path, message });
    }
    const lists = {
      bffs: section.bffs,
      'revocations.upstreams': section.revocations.upstreams,
      'upstreamTls.upstreams': section.upstreamTls?.upstreams,
    };
    for (const [option, names = []] of Object.entries(lists)) {
      for (const [index, name] of names.entries()) {
        // `service` is in the default lists, although configurations of earlier releases do not have that upstream.
        if (known.includes(name) || (option !== 'revocations.upstreams' && name === 'service')) continue;
        const message = `there is no upstream ${name}; expected one of ${known.join(', ')}`;
        context.addIssue({ code: 'custom', path: [...option.split('.'), index], message });
      }
    }
  });

/** Adds the defaults that depend on `standalone`. */
function withModeDefaults(written: unknown): unknown {
  const { data, success } = z.looseObject({ upstreams: z.looseObject({}).optional() }).safeParse(written);
  if (!success) return written;
  if (data['standalone'] === true) return { routes: [], upstreams: {}, bffs: [], ...data };
  const { upstreams = { service: ['http://127.0.0.1:8083'] } } = data;
  return { ...data, upstreams: { web: ['http://127.0.0.1:8081'], mobile: ['http://127.0.0.1:8082'], ...upstreams } };
}

export const gateway = z
  .preprocess(withModeDefaults, options)
  .prefault({})
  .describe('The gateway, through which all clients connect: `grapevine gateway`.');
