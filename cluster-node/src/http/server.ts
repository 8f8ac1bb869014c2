import type { Clock } from '@grapevine/shared/clock.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { type ListeningServer, type ListenOptions, listen } from '@grapevine/shared/http/listen.ts';
import type { MutualTls } from '@grapevine/shared/http/mutual-tls.ts';
import { requestIdOf, sendProblem } from '@grapevine/shared/http/problem-handler.ts';
import { createInternalServer } from '@grapevine/shared/http/tls-server.ts';
import type { IdentityVerifier } from '@grapevine/shared/identity/identity.ts';
import type { HeadVerifier } from '@grapevine/shared/log/head.ts';
import type { createLogger } from '@grapevine/shared/logging.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import { traceRequests } from '@grapevine/shared/tracing/trace-requests.ts';
import type { Tracing } from '@grapevine/shared/tracing/tracing.ts';
import express, { type ErrorRequestHandler, type Express, type RequestHandler } from 'express';
import type { Registry } from 'prom-client';
import type { NodeService } from '../node-service.ts';
import type { QueueService } from '../queue-driver/queue-service.ts';
import { authenticate } from './authorize.ts';
import { BodyBudget } from './body-budget.ts';
import { ChangeHub } from './change-hub.ts';
import { changeRoutes } from './change-routes.ts';
import { compareRoutes } from './compare-routes.ts';
import { erasureRoutes } from './erasure-routes.ts';
import { Failures } from './failures.ts';
import { forgetRoutes } from './forget-routes.ts';
import { forksRoutes } from './forks-routes.ts';
import { healthRoutes } from './health-routes.ts';
import {
  createRequestSeconds,
  observeFollowers,
  observeSegmentStreams,
  observeStreams,
  timeRequests,
} from './http-metrics.ts';
import { logRoutes } from './log-routes.ts';
import { membersRoutes } from './members-routes.ts';
import { messagesRoutes } from './messages-routes.ts';
import type { PeerAccess } from './peer-client.ts';
import type { PublishBatchOptions } from './publish-batch.ts';
import { queueRoutes } from './queue-routes.ts';
import { repairRoutes } from './repair-routes.ts';
import { schemaRoutes } from './schema-routes.ts';
import { segmentRoutes } from './segment-routes.ts';
import { SegmentStreams } from './segment-streams.ts';
import { StreamHub } from './stream-hub.ts';
import { streamRoutes } from './stream-routes.ts';
import { syncRoutes } from './sync-routes.ts';
import { topicsRoutes } from './topics-routes.ts';
import { voteRoutes } from './vote-routes.ts';
import { WorkerActions } from './worker-actions.ts';

export interface NodeHttpOptions {
  readonly service: NodeService;
  /** Undefined if work queues are off. */
  readonly queues?: QueueService | undefined;
  /** Verifies identities of callers, for the audience `node`. */
  readonly verifier: IdentityVerifier;
  /** Identity and transport for requests to peers. */
  readonly access: PeerAccess;
  readonly headVerifier: HeadVerifier;
  readonly treeHash: TreeHash;
  readonly metrics: Registry;
  readonly logger: ReturnType<typeof createLogger>;
  readonly clock: Clock;
  /** Certificates, if the API requires TLS and client certificates. */
  readonly tls?: MutualTls | undefined;
  /** Largest message body in bytes. */
  readonly maxBodyBytes: number;
  /** Exports spans, if tracing is configured. */
  readonly tracing?: Tracing | undefined;
}

/**
 * Timeout for idle connections, in milliseconds. It must exceed that of all callers' pools (4 s). Otherwise a caller
 * could send a request on a connection that is being closed.
 */
const keepAliveTimeoutMs = 65_000;
/** Time limit for receiving a whole request, in milliseconds. */
const requestTimeoutMs = 30_000;
/** Maximum size of the request line and headers: two consistency tokens of 1,024 origins (30 KiB each) and the rest. */
const maxHeaderBytes = 80 * 1024;

/** Serves the node API. `stop` first ends all streams, because some never end by themselves and others take long. */
export async function startNodeHttp(options: NodeHttpOptions, address: ListenOptions): Promise<ListeningServer> {
  const streams = {
    messages: new StreamHub(options.service),
    changes: new ChangeHub(options.service.views),
    segments: new SegmentStreams(options.service),
  };
  const closeStreams = (): void => {
    for (const kind of Object.values(streams)) kind.close();
    options.queues?.endWaits();
  };
  const limits = {
    maxHeaderSize: maxHeaderBytes,
    keepAliveTimeout: keepAliveTimeoutMs,
    requestTimeout: requestTimeoutMs,
  };
  const requestSeconds = createRequestSeconds(options.metrics);
  const failures = new Failures(options.service, options.logger);
  const batches = { ...options, failures, requestSeconds };
  const parts: Parts = {
    ...batches,
    budget: new BodyBudget(),
    workers: options.queues && new WorkerActions(options.queues, batches),
  };
  const server = createInternalServer(limits, nodeApp(parts, streams), options.tls);
  try {
    return await listen(server, { ...address, endStreams: closeStreams });
  } catch (error) {
    closeStreams();
    throw error;
  }
}

/** Long-running responses. Each kind has its own limit. */
interface Streams {
  readonly messages: StreamHub;
  readonly changes: ChangeHub;
  readonly segments: SegmentStreams;
}

/** What several routes need. */
type Parts = NodeHttpOptions & PublishBatchOptions & { budget: BodyBudget; workers: WorkerActions | undefined };

/** Creates the app. Requests pass its handlers in this order. */
function nodeApp(options: Parts, streams: Streams): Express {
  const { service, treeHash, metrics, clock, requestSeconds, failures, workers } = options;
  const app = express();
  app.disable('x-powered-by');
  // Routes create their own entity tags from what a response depends on.
  app.set('etag', false);
  // Every parameter is a string, or a list if it is repeated, but never an object.
  app.set('query parser', 'simple');
  observeStreams(metrics, () => streams.messages.size);
  observeFollowers(metrics, () => streams.changes.size);
  observeSegmentStreams(metrics, () => streams.segments.size);
  app.use(timeRequests(requestSeconds, clock));
  app.use(healthRoutes(service, metrics, options.queues));
  app.use(traceRequests(options.tracing));
  app.use('/v1', authenticate(options.verifier));
  app.use(messagesRoutes(options));
  app.use(erasureRoutes(service));
  app.use(schemaRoutes(service, options.maxBodyBytes));
  if (options.queues !== undefined && workers !== undefined)
    app.use(voteRoutes(options.queues), queueRoutes(options.queues, workers));
  app.use(topicsRoutes(service));
  app.use(syncRoutes(service));
  app.use(streamRoutes(service, streams.messages));
  app.use(changeRoutes(streams.changes));
  app.use(segmentRoutes(streams.segments));
  app.use(logRoutes(service, treeHash));
  app.use(compareRoutes(options));
  app.use(forksRoutes(service));
  app.use(repairRoutes(service));
  app.use(membersRoutes(service));
  app.use(forgetRoutes(service));
  app.use(rejectUnknownPath);
  app.use(sendErrors(failures));
  return app;
}

const rejectUnknownPath: RequestHandler = (request) => {
  throw new GrapevineError('NOT_FOUND', `This API has no path ${request.path}.`);
};

/** Express recognises an error handler by its four parameters. */
function sendErrors(failures: Failures): ErrorRequestHandler {
  return (thrown: unknown, request, response, _next) => {
    const { method, path } = request;
    sendProblem(request, response, failures.errorFor(thrown, { requestId: requestIdOf(request), method, path }));
  };
}
