import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { serveMetrics } from '@grapevine/shared/metrics.ts';
import { release } from '@grapevine/shared/release.ts';
import { Router } from 'express';
import type { Registry } from 'prom-client';
import type { NodeService } from '../node-service.ts';
import type { QueueService } from '../queue-driver/queue-service.ts';
import { resource, sendJson } from './routing.ts';

const startingVoter = 'This voter is reading the records of the work queues, or asking the other voters.';

/** Routes for supervisors and monitoring, which need no identity: liveness, readiness and metrics. */
export function healthRoutes(service: NodeService, metrics: Registry, queues: QueueService | undefined): Router {
  const router = Router();
  resource(router, '/healthz', {
    get: [(_request, response) => sendJson(response, 200, { status: 'ok', ...release() })],
  });
  resource(router, '/readyz', {
    get: [
      (_request, response) => {
        const reason = service.unready() ?? (queues?.isAboutToVote === true ? startingVoter : undefined);
        if (reason !== undefined) {
          throw new GrapevineError('UNAVAILABLE', `Node ${service.name} is not ready: ${reason}`, {
            retryAfterSeconds: 1,
          });
        }
        sendJson(response, 200, { status: 'ready', ...release() });
      },
    ],
  });
  resource(router, '/metrics', { get: [(request, response) => serveMetrics(metrics, request, response)] });
  return router;
}
