import type { RequestListener } from 'node:http';
import { type OperationName, operations, type queueOperations } from '@grapevine/shared/contracts/operations.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { requestIdOf, sendProblem } from '@grapevine/shared/http/problem-handler.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { release } from '@grapevine/shared/process/release.ts';
import { serveHealth } from '@grapevine/shared/run-service/health.ts';
import { serveMetrics } from '@grapevine/shared/telemetry/metrics.ts';
import { traceRequests } from '@grapevine/shared/telemetry/tracing/trace-requests.ts';
import type { Tracing } from '@grapevine/shared/telemetry/tracing/tracing.ts';
import type { Registry } from '@prometheus-io/client';
import { type Request, type RequestHandler, type Response, Router } from 'express';
import type { Logger } from 'pino';
import type { ClusterNode } from '../node/cluster-node.ts';
import type { ConditionalPublisher } from '../queues/driver/requests/conditional-publisher.ts';
import type { WorkerRequests } from '../queues/driver/requests/worker-requests.ts';
import { Relay } from '../relay/relay.ts';
import { clusterHandlers } from './cluster/cluster-handlers.ts';
import type { CompareOptions } from './cluster/compare-with.ts';
import { logHandlers } from './cluster/log-handlers.ts';
import { SegmentStreams } from './cluster/segment-streams.ts';
import { type DispatcherOptions, type Handlers, routeOperations } from './dispatcher.ts';
import { Failures } from './failures.ts';
import { Forwarder } from './forwarder.ts';
import { createRequestSeconds, observeStreams, timeRequests } from './http-metrics.ts';
import { eraseHandler } from './messages/erase-handler.ts';
import { messageHandlers } from './messages/message-handlers.ts';
import { overviewHandler } from './messages/overview-handler.ts';
import { type PublishParts, publishHandlers, publishIfHandler } from './messages/publish-handlers.ts';
import { schemaHandlers } from './messages/schema-handlers.ts';
import { topicHandlers } from './messages/topic-handlers.ts';
import { queueHandlers } from './queues/queue-handlers.ts';
import { revocationHandlers } from './revocation-handlers.ts';
import { resource, sendJson } from './routing.ts';
import { ChangeHub } from './streams/change-hub.ts';
import { relayHandlers } from './streams/relay-handlers.ts';
import { type Streams, streamHandlers } from './streams/stream-handlers.ts';
import { StreamHub } from './streams/stream-hub.ts';

const startingVoter = 'This voter is reading the records of the work queues, or asking the other voters.';

export interface NodeHttpOptions extends DispatcherOptions, CompareOptions, Omit<PublishParts, 'service'> {
  /** Both are undefined if work queues are off. */
  readonly queues?: WorkerRequests | undefined;
  readonly conditional?: Pick<ConditionalPublisher, 'publish'> | undefined;
  readonly maxStreams?: number;
  readonly metrics: Registry;
  readonly logger: Logger;
  /** Exports spans, if tracing is configured. */
  readonly tracing?: Tracing | undefined;
}

/**
 * Serves the node API by `serve`. The server has to end all streams when it stops, because some streams never end by
 * themselves and others take long.
 */
export async function startNodeHttp<Server>(
  options: NodeHttpOptions,
  serve: (api: RequestListener, endStreams: () => void) => Promise<Server>,
): Promise<Server> {
  const holdsReads = (): boolean => options.service.eligibility.comparison?.reviewReadHold() === true;
  const streams = {
    messages: new StreamHub(options.service, options.clock, options.maxStreams),
    changes: new ChangeHub(options.service.views, options.clock, holdsReads),
    segments: new SegmentStreams(options.service),
    relay: new Relay(options.clock),
  };
  const forwarder = new Forwarder(options.service, options.access.fetch, options.clock);
  const closeStreams = (): void => {
    forwarder.close();
    for (const kind of Object.values(streams)) kind.close();
    options.queues?.endWaits();
    options.service.revocations.endWaits();
  };
  observeStreams(options.metrics, streams);
  try {
    return await serve(nodeApi(options, streams, forwarder), closeStreams);
  } catch (error) {
    closeStreams();
    throw error;
  }
}

/**
 * A router without an Express app, because an app would replace the prototypes of every request and response. So
 * requests and responses have only the members that Node.js gives them.
 */
function nodeApi(options: NodeHttpOptions, streams: Streams, forwarder: Forwarder): RequestListener {
  const { service, queues, conditional, treeHash, metrics } = options;
  const requestSeconds = createRequestSeconds(metrics);
  const failures = new Failures(service, options.logger);
  const batches = { ...options, failures, requestSeconds };
  const handlers: Handlers<Exclude<OperationName, keyof typeof queueOperations | 'publishIf'>> = {
    ...publishHandlers(options, batches),
    ...topicHandlers(service),
    readOverview: overviewHandler(service),
    ...messageHandlers(service, treeHash),
    ...eraseHandler(service, queues),
    ...streamHandlers(service, streams),
    ...relayHandlers(streams.relay),
    ...schemaHandlers(service, options.maxBodyBytes),
    ...revocationHandlers(service),
    ...logHandlers(service, treeHash),
    ...clusterHandlers(options),
  };
  const router = Router();
  router.use(timeRequests(requestSeconds, options.clock));
  routeHealth(router, service, metrics, queues);
  router.use(traceRequests(options.tracing));
  router.get(operations.pruningState.path, tellTime(options.clock));
  const ofOwners = {
    ...(queues && queueHandlers(queues, batches)),
    ...(conditional && publishIfHandler(service, conditional)),
  };
  routeOperations(router, { ...handlers, ...ofOwners }, options, forwarder);
  return (request, response) =>
    router(request as Request, response as Response, (thrown: unknown) => {
      const { method = '', url = '' } = request;
      const [path = ''] = url.split('?', 1);
      const error = thrown ?? new GrapevineError('NOT_FOUND', `This API has no path ${path}.`);
      sendProblem(request, response, failures.errorFor(error, { requestId: requestIdOf(request), method, path }));
    });
}

/** Adds the routes for supervisors and monitoring, which need no identity: liveness, readiness and metrics. */
function routeHealth(router: Router, service: ClusterNode, metrics: Registry, queues?: WorkerRequests): void {
  resource(router, '/healthz', { GET: serveHealth });
  resource(router, '/readyz', {
    GET(_request, response) {
      const reason = service.unready() ?? (queues?.isAboutToVote === true ? startingVoter : undefined);
      if (reason === undefined) return sendJson(response, 200, { status: 'ready', ...release() });
      throw new GrapevineError('UNAVAILABLE', `Node ${service.name} is not ready: ${reason}`, { retryAfterSeconds: 1 });
    },
  });
  resource(router, '/metrics', { GET: (request, response) => serveMetrics(metrics, request, response) });
}

/**
 * Sets the header `Date` from the node's clock. This step comes before the caller is verified, because a wrong clock
 * makes that verification fail.
 */
function tellTime(clock: Pick<Clock, 'wallMs'>): RequestHandler {
  return (_request, response, next) => {
    response.setHeader('date', new Date(clock.wallMs()).toUTCString());
    next();
  };
}
