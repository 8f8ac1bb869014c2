import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { release } from '@grapevine/shared/process/release.ts';
import { serveHealth } from '@grapevine/shared/run-service/health.ts';
import { serveMetrics } from '@grapevine/shared/telemetry/metrics.ts';
import type { Router } from 'express';
import type { Registry } from 'prom-client';
import type { NodeFacade } from '../node/node-facade.ts';
import type { QueueService } from '../queues/driver/queue-service.ts';
import { resource, sendJson } from './routing.ts';

const startingVoter = 'This voter is reading the records of the work queues, or asking the other voters.';

/** Adds the routes for supervisors and monitoring, which need no identity: liveness, readiness and metrics. */
export function routeHealth(router: Router, service: NodeFacade, metrics: Registry, queues?: QueueService): void {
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
