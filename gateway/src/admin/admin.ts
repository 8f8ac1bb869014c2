import { createServer, type Server, type ServerResponse } from 'node:http';
import { isIP } from 'node:net';
import type { GatewayRouteConfig } from '@grapevine/shared/config/gateway/route-schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { FileReport } from '@grapevine/shared/files/file-report.ts';
import { hostNameOf, isSameHost } from '@grapevine/shared/http/host-name.ts';
import { type ListeningServer, listen } from '@grapevine/shared/http/listen.ts';
import { sendProblem } from '@grapevine/shared/http/problem-handler.ts';
import { pathOf } from '@grapevine/shared/http/target-path.ts';
import { release } from '@grapevine/shared/process/release.ts';
import { RouteTable } from '@grapevine/shared/routes/route-table.ts';
import { serveHealthWith } from '@grapevine/shared/run-service/health.ts';
import { Registry } from '@prometheus-io/client';
import { type Request, type RequestHandler, type Response, Router } from 'express';
import { type Purge, parsePurge } from '../cache/purge.ts';
import type { CacheStatus } from '../cache/response-cache.ts';
import type { LoadStatus } from '../limit/load-limits.ts';
import type { CountedIn } from '../limit/point-store.ts';
import type { RateStatus } from '../limit/rate-limiter.ts';
import type { MissingCertificates } from '../listen/tls/gateway-certificates.ts';
import type { Readiness } from '../observe/readiness.ts';
import type { ConfigReload } from '../reload/config-reload.ts';
import type { ClusterName } from '../request/cell.ts';
import type { UpstreamStatus } from '../upstreams/choice/upstream-pool.ts';

/** Names that cannot be registered in the public DNS: without a dot, or in a domain for private networks. */
const privateName = /^[^.]*$|\.(localhost|local|internal|svc|home\.arpa)$/;

/** The state of one process, or of all workers together. */
export interface GatewayStatus {
  readonly upstreams: readonly UpstreamStatus[];
  readonly rates: readonly RateStatus[];
  readonly load: LoadStatus;
  readonly cache: CacheStatus;
  /** The clusters whose credentials are rejected, because their revocations are not loaded. */
  readonly loadingRevocations: readonly ClusterName[];
  readonly missingCertificates: MissingCertificates | undefined;
}

/** What the admin listener reads. */
export interface AdminSources {
  readonly files: () => Promise<FileReport>;
  readonly config: ConfigReload;
  /** Whether routes marked `developmentOnly` are served. */
  readonly development: boolean;
  /** In the Prometheus text format. */
  metrics(): Promise<string>;
  status(): Promise<GatewayStatus>;
  /** Removes responses from the cache. Returns how many. */
  purge(purge: Purge): Promise<number>;
  countedIn(): CountedIn;
  readiness(): Promise<Readiness>;
}

/** Starts the admin listener; throws `PORT_TAKEN`. */
export function startAdmin(sources: AdminSources): Promise<ListeningServer> {
  const { adminHost, adminPort } = sources.config.current.gateway;
  return listen(createAdminServer(sources), {
    name: 'gateway admin',
    host: adminHost,
    port: adminPort,
    portFlag: 'gateway.adminPort or GRAPEVINE_GATEWAY__ADMIN_PORT',
    drainMs: 0,
  });
}

/** Serves operators and probes. This listener has no authentication: keep it on loopback. */
function createAdminServer(sources: AdminSources): Server {
  const { config, development, status } = sources;
  const router = Router({ caseSensitive: true, strict: true });
  const paths: string[] = [];
  const get = (path: string, handler: RequestHandler): void => {
    paths.push(path);
    router.route(path).get(handler).all(allowOnly('GET', 'HEAD'));
  };
  const post = (path: string, handler: RequestHandler): void => {
    paths.push(path);
    router.route(path).post(refuseWebPages, handler).all(allowOnly('POST'));
  };

  // Probes and Prometheus call these endpoints by any name of the machine.
  get('/healthz', (request, response) => serveHealthWith(sources.files, request, response));
  get('/readyz', async (_, response) => sendReadiness(response, await sources.readiness()));
  get('/metrics', async (_, response) => sendMetrics(response, await sources.metrics()));

  router.use(requireAdminHost(config));
  get('/upstreams', async (_, response) => sendJson(response, 200, { upstreams: (await status()).upstreams }));
  get('/cache', async (_, response) => sendJson(response, 200, (await status()).cache));
  post('/cache/purge', async ({ url }, response) => {
    const purge = parsePurge(new URLSearchParams(url.slice(pathOf(url).length)));
    sendJson(response, 200, { purged: await sources.purge(purge) });
  });
  // The routes as configured, with defaults filled in.
  get('/routes', (_, response) => {
    const { routes } = new RouteTable(config.current.gateway, { development });
    sendJson(response, 200, { routes: routes.map((route) => withEarlierNames(shownRoute(route.config))) });
  });
  get('/limits', async (_, response) => {
    const { rates, load } = await status();
    const { maxBodyBytes } = config.current.gateway;
    sendJson(response, 200, { countedIn: sources.countedIn(), rates, load, maxBodyBytes });
  });
  get('/config', (_, response) => sendJson(response, 200, config.status()));
  post('/reload', async (_, response) => sendJson(response, 200, await config.reload()));

  const notFound = new GrapevineError('NOT_FOUND', `The admin listener serves ${paths.join(', ')}.`);
  // The handlers use only what Node's own requests and responses have, so they need no Express application.
  return createServer((request, response) =>
    router(request as Request, response as Response, (thrown?: unknown) =>
      sendProblem(request, response, thrown ?? notFound),
    ),
  );
}

function requireAdminHost(config: ConfigReload): RequestHandler {
  return ({ headers, socket: { remoteAddress, localAddress } }, _response, next) => {
    const { adminHost, adminNames, adminLocalOnly } = config.current.gateway;
    if (adminLocalOnly && remoteAddress !== localAddress && remoteAddress !== '127.0.0.1') {
      throw new GrapevineError('FORBIDDEN', 'With gateway.adminLocalOnly, only its own machine may call this.');
    }
    if (isAdminHost(headers.host, [adminHost, ...adminNames])) return next();
    throw new GrapevineError(
      'FORBIDDEN',
      'Call the admin listener by its address, or add this host name to gateway.adminNames.',
    );
  };
}

/** A page in an operator's browser could post here: the listener is on the same machine and needs no credentials. */
const refuseWebPages: RequestHandler = ({ headers }, _response, next) => {
  if (headers.origin === undefined) return next();
  throw new GrapevineError('FORBIDDEN', 'The admin listener rejects requests from web pages.');
};

function allowOnly(...allowed: readonly string[]): RequestHandler {
  return ({ method }, response) => {
    response.setHeader('allow', allowed.join(', '));
    throw new GrapevineError('METHOD_NOT_ALLOWED', `Found ${method}; expected ${allowed.join(' or ')}.`);
  };
}

function sendJson(response: ServerResponse, status: number, body: unknown): void {
  response.writeHead(status, { 'content-type': 'application/json', 'cache-control': 'no-store' });
  response.end(`${JSON.stringify(body)}\n`);
}

function sendMetrics(response: ServerResponse, text: string): void {
  response.writeHead(200, { 'content-type': Registry.PROMETHEUS_CONTENT_TYPE });
  response.end(text);
}

function sendReadiness(response: ServerResponse, readiness: Readiness): void {
  sendJson(response, readiness.status === 'ready' ? 200 : 503, { ...readiness, ...release() });
}

/**
 * Returns a route without the values of request headers, which may be keys: both the values that the route sets, and
 * the values that it expects.
 */
function shownRoute(route: GatewayRouteConfig): GatewayRouteConfig {
  const hidden = '(hidden)';
  const { requestHeaders, headers } = route;
  const set = Object.fromEntries(Object.keys(requestHeaders.set).map((name) => [name, hidden]));
  const conditions = Object.entries(headers).map(([name, condition]) => {
    if (typeof condition === 'string' || name === 'accept') return [name, condition] as const;
    return [name, 'equals' in condition ? { equals: hidden } : { contains: hidden }] as const;
  });
  return { ...route, headers: Object.fromEntries(conditions), requestHeaders: { ...requestHeaders, set } };
}

/** Scripts that were written for 0.7.0 read `responseHeaders` under the name `answerHeaders`. */
function withEarlierNames(route: GatewayRouteConfig): object {
  return { ...route, answerHeaders: route.responseHeaders };
}

/**
 * Whether a `Host` header names the admin listener. The owner of any other name could point that name at this machine
 * (DNS rebinding), and read the responses with a page in an operator's browser.
 */
function isAdminHost(host: string | undefined, allowed: readonly string[]): boolean {
  const name = hostNameOf(host) ?? '';
  if (isIP(name.replace(/^\[(.*)\]$/, '$1')) !== 0 || privateName.test(name)) return true;
  return allowed.some((pattern) => isSameHost(pattern.toLowerCase(), name));
}
