import { encodeToken } from '@grapevine/shared/contracts/consistency-token.ts';
import { voteRequestSchema, type voteResponseSchema } from '@grapevine/shared/contracts/queue-api.ts';
import { parseInput } from '@grapevine/shared/http/parse.ts';
import { type RequestHandler, Router } from 'express';
import type { z } from 'zod';
import type { QueueService } from '../queue-driver/queue-service.ts';
import { allow } from './authorize.ts';
import { readJson } from './read-json.ts';
import { resource, sendJson } from './routing.ts';

/** A request with claims to all groups takes 8 KB. */
const maxBytes = 32 * 1024;

/** `/v1/queue-votes`: for other nodes that claim groups. */
export function voteRoutes(queues: QueueService): Router {
  const router = Router();
  // A vote only reports what is on this node's disk, so it needs no more than other questions about its state.
  resource(router, '/v1/queue-votes', { post: [allow('cluster:read'), ...readJson(maxBytes), vote(queues)] });
  return router;
}

function vote(queues: QueueService): RequestHandler {
  return (request, response) => {
    const { requestId, agreed, vector, isRecovering, doubts } = queues.vote(
      parseInput(voteRequestSchema, request.body, 'request'),
    );
    const body: z.infer<typeof voteResponseSchema> = {
      requestId,
      agreed: [...agreed],
      vector: encodeToken(vector),
      isRecovering,
      doubts: [...doubts],
    };
    sendJson(response, 200, body);
  };
}
