import { requireTopicName } from '@grapevine/shared/contracts/topic-name.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { Router } from 'express';
import { z } from 'zod';
import type { NodeService } from '../node-service.ts';
import { allow, identityOf } from './authorize.ts';
import { awaitPlace, resumeVector } from './consistency.ts';
import { flagParameter, parseQuery, textParameter } from './query.ts';
import { resource } from './routing.ts';
import type { StreamHub } from './stream-hub.ts';

const streamQuery = z.strictObject({
  topic: textParameter.optional(),
  since: textParameter.optional(),
  erasures: flagParameter,
  newestPerKey: flagParameter,
});

/** `/v1/stream`: sends messages as they are committed, or erasures of messages. Without `since`, it starts with new ones. */
export function streamRoutes(service: NodeService, hub: StreamHub): Router {
  const router = Router();
  resource(router, '/v1/stream', {
    get: [
      allow('messages:read'),
      async (request, response) => {
        const { topic, since, erasures, newestPerKey } = parseQuery(streamQuery, request);
        const name = topic === undefined ? undefined : requireTopicName(topic);
        const from = (await resumeVector(service, since)) ?? service.views.vector();
        const access = topicAccess(identityOf(request), 'messages:read');
        if (newestPerKey) await awaitPlace(service, from);
        hub.open(response, { topic: name, access, ofErasures: erasures, newestPerKey }, from);
        // A stream never ends by itself, but a response to HEAD must end.
        if (request.method === 'HEAD') response.end();
      },
    ],
  });
  return router;
}
