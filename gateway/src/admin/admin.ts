import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { GatewayRouteConfig } from '@grapevine/shared/config/route-schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { type ListeningServer, listen } from '@grapevine/shared/http/listen.ts';
import { sendProblem } from '@grapevine/shared/http/problem-handler.ts';
import { release } from '@grapevine/shared/process/release.ts';
import { serveHealth } from '@grapevine/shared/service/health.ts';
import { Registry } from 'prom-client';
import { type Purge, parsePurge } from '../cache/purge.ts';
import type { CacheStatus } from '../cache/response-cache.ts';
import type { LoadStatus } from '../limit/load-limits.ts';
import type { CountedIn } from '../limit/point-store.ts';
import type { RateStatus } from '../limit/rate-limiter.ts';
import type { Readiness } from '../observe/readiness.ts';
import type { ConfigReload } from '../reload/config-reload.ts';
import type { ClusterName } from '../request/cell.ts';
import { pathOf } from '../routes/request-target.ts';
import { RouteTable } from '../routes/route-table.ts';
import type { UpstreamStatus } from '../upstreams/choice/upstream-pool.ts';
import { isAdminHost } from './admin-host.ts';

/** The state of one process, or of all workers together. */
export interface GatewayStatus {
  readonly upstreams: readonly UpstreamStatus[];
  readonly rates: readonly RateStatus[];
  readonly load: LoadStatus;
  readonly cache: CacheStatus;
  /** The clusters whose credentials are rejected, because their revocations are not loaded. */
  readonly loadingRevocations: readonly ClusterName[];
}

/** What the admin listener reads. */
export interface AdminSources {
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

type AdminHandler = (response: ServerResponse, query: URLSearchParams) => void | Promise<void>;

/** By path and method. */
type AdminHandlers = Readonly<Record<string, Readonly<{ GET?: AdminHandler; POST?: AdminHandler }>>>;

/** Probes and Prometheus call these by any name of the machine. */
const monitoringPaths = ['/healthz', '/readyz', '/metrics'];

/** Serves operators and probes. It has no authentication: keep it on loopback. */
function createAdminServer(sources: AdminSources): Server {
  const { config, development, status } = sources;
  const routes = (): RouteTable => new RouteTable(config.current.gateway, { development });
  const handlers: AdminHandlers = {
    '/healthz': { GET: (response) => serveHealth(response.req, response) },
    '/readyz': { GET: async (response) => sendReadiness(response, await sources.readiness()) },
    '/metrics': { GET: async (response) => sendMetrics(response, await sources.metrics()) },
    '/upstreams': { GET: async (response) => sendJson(response, 200, { upstreams: (await status()).upstreams }) },
    '/cache': { GET: async (response) => sendJson(response, 200, (await status()).cache) },
    '/cache/purge': {
      POST: async (response, query) => sendJson(response, 200, { purged: await sources.purge(parsePurge(query)) }),
    },
    // As configured, with defaults filled in.
    '/routes': {
      GET: (response) => sendJson(response, 200, { routes: routes().routes.map((route) => shownRoute(route.config)) }),
    },
    '/limits': {
      GET: async (response) => {
        const { rates, load } = await status();
        const { maxBodyBytes } = config.current.gateway;
        sendJson(response, 200, { countedIn: sources.countedIn(), rates, load, maxBodyBytes });
      },
    },
    '/config': { GET: (response) => sendJson(response, 200, config.status()) },
    '/reload': { POST: async (response) => sendJson(response, 200, await config.reload()) },
  };
  return createServer((request, response) => {
    const { adminHost, adminNames } = config.current.gateway;
    handleRequest(handlers, [adminHost, ...adminNames], request, response).catch((error: unknown) =>
      sendProblem(request, response, error),
    );
  });
}

async function handleRequest(
  handlers: AdminHandlers,
  hosts: readonly string[],
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { url = '' } = request;
  const path = pathOf(url);
  if (!monitoringPaths.includes(path) && !isAdminHost(request.headers.host, hosts)) {
    throw new GrapevineError(
      'FORBIDDEN',
      'Call the admin listener by its address, or add this host name to gateway.adminNames.',
    );
  }
  const byMethod = Object.hasOwn(handlers, path) ? handlers[path] : undefined;
  if (byMethod === undefined) {
    throw new GrapevineError('NOT_FOUND', `The admin listener serves ${Object.keys(handlers).join(', ')}.`);
  }
  const { method } = request;
  const handler = method === 'POST' ? byMethod.POST : method === 'GET' || method === 'HEAD' ? byMethod.GET : undefined;
  if (handler === undefined) {
    const allowed = byMethod.GET === undefined ? 'POST' : 'GET, HEAD';
    response.setHeader('allow', allowed);
    throw new GrapevineError('METHOD_NOT_ALLOWED', `Found ${method}; expected ${allowed.replace(', ', ' or ')}.`);
  }
  // A web page in an operator's browser could post here too: the listener is on the same machine and needs no
  // credentials.
  if (method === 'POST' && request.headers.origin !== undefined) {
    throw new GrapevineError('FORBIDDEN', 'The admin listener rejects requests from web pages.');
  }
  await handler(response, new URLSearchParams(url.slice(path.length)));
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
 * Returns a route without the values of request headers, which may be keys: those that it sets, and those that it
 * expects.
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
