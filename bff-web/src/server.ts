import { fileURLToPath } from 'node:url';
import { Documents } from '@grapevine/bff-core/graphql/documents.ts';
import { serveGraphQL } from '@grapevine/bff-core/graphql/graphql-endpoint.ts';
import type { ReportFor } from '@grapevine/bff-core/graphql/graphql-errors.ts';
import { type BffServerPorts, createBffServer } from '@grapevine/bff-core/http/bff-server.ts';
import { gatewayEndpoints } from '@grapevine/bff-core/http/gateway-endpoints.ts';
import { observeRequests, type RequestObservers } from '@grapevine/bff-core/http/observe-requests.ts';
import { linkHeader } from '@grapevine/shared/contracts/edge/link.ts';
import { type ListeningServer, listen } from '@grapevine/shared/http/listen.ts';
import type { IdentityVerifier } from '@grapevine/shared/identity/identity.ts';
import { bffProbes } from '@grapevine/shared/run-service/health.ts';
import { traceRequests } from '@grapevine/shared/telemetry/tracing/trace-requests.ts';
import type { Tracing } from '@grapevine/shared/telemetry/tracing/tracing.ts';
import express, { type RequestHandler, Router } from 'express';
import { createGraphQLServer, graphqlPath, type Yoga, type YogaParts } from './graphql/yoga.ts';
import { observationsPath } from './hosts/observations.ts';
import { graphiqlPage } from './http/graphiql.ts';
import type { OpenStreams } from './http/http-results.ts';
import { PersistedOperations } from './limits/persisted-operations.ts';
import { WebMetrics } from './metrics.ts';
import { schema } from './schema/schema.ts';
import { OldestMessages } from './subscriptions/oldest-messages.ts';
import { WebSockets } from './subscriptions/web-sockets.ts';

export interface WebServerOptions
  extends Pick<
      YogaParts,
      | 'cluster'
      | 'presence'
      | 'figures'
      | 'gateways'
      | 'checkProcesses'
      | 'checkHosts'
      | 'changes'
      | 'quotas'
      | 'config'
    >,
    RequestObservers,
    BffServerPorts {
  /** Verifies identity headers from the gateway, for the audience `bff`. */
  readonly verifier: IdentityVerifier;
  /** Receives spans; undefined if tracing is off. */
  readonly tracing?: Tracing | undefined;
}

/** Milliseconds for open requests to finish after a signal: less than the 9 s in which the whole process must stop. */
const drainMs = 5_000;
/** Milliseconds for which idle connections stay open, for requests that gateways send during the shutdown. */
const idleGraceMs = 2_000;

const consoleDirectory = fileURLToPath(new URL('../console/dist', import.meta.url));
/** The console may load only its own script and style, and send requests only to this server. */
const consolePolicy =
  "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/** Serves the web API and the console. `stop` ends subscriptions first, because they never end by themselves. */
export async function startWebServer(options: WebServerOptions, name: string): Promise<ListeningServer> {
  const { verifier, clock, logger, config } = options;
  const metrics = new WebMetrics(options.registry);
  const reportFor: ReportFor = (requestId) => (code, cause) => {
    metrics.countError(code);
    if (cause !== undefined) logger.error({ err: cause, requestId }, 'a GraphQL request failed');
  };
  const persisted = new PersistedOperations({ file: config.persistedOperationsFile, only: config.persistedOnly });
  const documents = new Documents(schema, config);
  const streams: OpenStreams = new Set();
  const oldestMessages = new OldestMessages(options, name);
  const yoga = createGraphQLServer({ ...options, oldestMessages, persisted, documents, streams, metrics, reportFor });
  const closing = new AbortController();
  const server = createBffServer(webRouter(options, yoga, closing.signal), options);
  const { quotas } = options;
  const sockets = new WebSockets({ ...config, yoga, persisted, documents, quotas, reportFor, verifier, clock });
  metrics.showSockets(() => sockets.count());
  sockets.take(server);
  const listening = await listen(server, {
    name,
    host: config.host,
    port: config.port,
    portFlag: 'bffWeb.port or GRAPEVINE_BFF_WEB__PORT',
    drainMs,
    idleGraceMs,
    // After a completed subscription, clients expect no more events; after a lost connection, they resume elsewhere.
    endStreams() {
      for (const response of streams) response.destroy();
    },
  });
  const stop = (): Promise<void> => {
    closing.abort();
    sockets.close();
    return listening.stop();
  };
  return { ...listening, stop };
}

/** The handlers of a request, in order. The gateway sends complete paths. */
function webRouter(options: WebServerOptions, yoga: Yoga, closing: AbortSignal): Router {
  const router = Router({ caseSensitive: true });
  const offerLinks: RequestHandler = (_request, response, next) => {
    response.setHeader(linkHeader, options.config.maxRequestBytes);
    next();
  };
  for (const [path, serve] of bffProbes(options)) router.get(path, offerLinks, serve);
  // Like the probes, this needs no identity, so that it also works between hosts whose keys differ.
  router.get(observationsPath, async (_request, response) => {
    const body = JSON.stringify(await options.checkProcesses());
    response.writeHead(200, { 'content-type': 'application/json', 'cache-control': 'no-store' }).end(body);
  });
  for (const [path, serve] of gatewayEndpoints({ ...options, closing })) router.post(path, serve);
  const help = 'Time from the request line to the end of the response; for subscriptions, their whole duration.';
  router.use(traceRequests(options.tracing), observeRequests(options, { help, byRoute: false }));
  const graphql = router.route(graphqlPath);
  graphql.options((_request, response) => void response.writeHead(204, { allow: 'GET, HEAD, POST, OPTIONS' }).end());
  if (options.config.mode === 'development') graphql.get(graphiqlPage(graphqlPath));
  graphql.all(serveGraphQL(yoga, options.verifier, options.clock));
  router.get(/^\/console$/, (_request, response) => void response.writeHead(301, { location: '/console/' }).end());
  router.use('/console', serveConsole());
  return router;
}

function serveConsole(): RequestHandler {
  return express.static(consoleDirectory, {
    cacheControl: false,
    // A redirect to a directory would repeat the query, up to three times as long.
    redirect: false,
    setHeaders: (response) => {
      response.setHeader('content-security-policy', consolePolicy);
      // Revalidated for every request, so that the page and its script always have the same version.
      response.setHeader('cache-control', 'no-cache');
    },
  });
}
