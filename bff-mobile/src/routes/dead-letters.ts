import { type DeadLetter, listDeadLetters, redrive } from '@grapevine/shared/cluster-client/dead-letters.ts';
import { parseInput } from '@grapevine/shared/http/parse.ts';
import type { Router } from 'express';
import type { z } from 'zod';
import { noQuerySchema, queueQuerySchema } from '../contract/requests.ts';
import type { deadLetterPageSchema, deadLetterSchema, redriveSchema } from '../contract/responses.ts';
import { linkNext } from '../link-next.ts';
import { type ResourcePorts, serveResource } from '../resource.ts';
import { groupOf } from './queues.ts';

/** `GET /queues/{group}/dead-letters`: those that were not repeated since, oldest first. */
export function serveDeadLetters(router: Router, ports: ResourcePorts): void {
  serveResource(router, '/queues/:group/dead-letters', ports, {
    get: {
      scope: 'queues:work',
      async handle(request, response, { client, caller }) {
        const part = parseInput(queueQuerySchema, request.query, 'query');
        const { items, next } = await listDeadLetters(client, caller, groupOf(request), part);
        linkNext(request, response, 'after', next);
        response.json({ items: items.map(letterView), next } satisfies z.output<typeof deadLetterPageSchema>);
      },
    },
  });
}

/** `POST /queues/{group}/redrive`: publishes the oldest dead letters to their topics once more. */
export function serveRedrive(router: Router, ports: ResourcePorts): void {
  serveResource(router, '/queues/:group/redrive', ports, {
    post: {
      scope: 'queues:work',
      async handle(request, response, { client, caller }) {
        parseInput(noQuerySchema, request.query, 'query');
        const { redriven, refused, remaining } = await redrive(client, caller, groupOf(request));
        response.json({ redriven, refused: [...refused], remaining } satisfies z.output<typeof redriveSchema>);
      },
    },
  });
}

function letterView({ failedMs, originalId, key, ...letter }: DeadLetter): z.output<typeof deadLetterSchema> {
  return {
    ...letter,
    failedAt: new Date(failedMs).toISOString(),
    originalId: originalId ?? undefined,
    key: key ?? undefined,
  };
}
