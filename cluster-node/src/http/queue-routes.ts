import {
  type GroupReport,
  groupNameSchema,
  groupSettingsSchema,
  leaseCallHeader,
  replayRequestSchema,
} from '@grapevine/shared/contracts/queue-api.ts';
import { topicOfSegment } from '@grapevine/shared/contracts/topic-name.ts';
import { wholeNumber } from '@grapevine/shared/contracts/whole-number.ts';
import { disconnectSignal } from '@grapevine/shared/http/disconnect-signal.ts';
import { parseInput } from '@grapevine/shared/http/parse.ts';
import { type Request, type RequestHandler, Router } from 'express';
import { z } from 'zod';
import type { GroupFilter, QueueService } from '../queue-driver/queue-service.ts';
import { allow, identityOf } from './authorize.ts';
import { hasGroupAccess, requireGroupAccess } from './queue-access.ts';
import { readJson } from './read-json.ts';
import { pathParameter, resource, sendJson } from './routing.ts';
import { type WorkerActions, workerActions } from './worker-actions.ts';

/** A request about 100 jobs with the longest reasons takes 100 KB. */
const maxBytes = 128 * 1024;
/** What BFFs send at most for several workers. */
const maxBatchBytes = 1024 * 1024;

const partQuery = z.strictObject({ limit: wholeNumber(1, 100).default(20), after: z.string().optional() });

/** `/v1/queues/GROUP`: what workers need, at the node that owns the group. */
export function queueRoutes(queues: QueueService, workers: WorkerActions): Router {
  const router = Router();
  const post = (use: (group: string, request: Request, signal: AbortSignal) => Promise<object>) => ({
    post: [allow('queues:work'), ...readJson(maxBytes), respond(use)],
  });
  resource(router, '/v1/queues', {
    get: [
      allow('queues:work'),
      async (request, response) => {
        const identity = identityOf(request);
        const part = parseInput(partQuery, request.query, 'query');
        const isVisible: GroupFilter = (group, topics) => hasGroupAccess(identity, group, topics);
        sendJson(response, 200, await queues.list(part, isVisible));
      },
    ],
  });
  const group = '/v1/queues/:group';
  resource(router, group, {
    get: [
      allow('queues:work'),
      respond(async (name, request): Promise<GroupReport> => {
        requireGroupAccess(identityOf(request), name, await queues.topicsOf(name));
        const report = await queues.inspect(name, parseInput(partQuery, request.query, 'query'));
        // The group may have got other topics meanwhile.
        requireGroupAccess(identityOf(request), name, [
          ...report.topics,
          ...report.unsettled.map(({ topic }) => topic),
        ]);
        return report;
      }),
    ],
    ...post(async (name, request) => {
      const settings = parseInput(groupSettingsSchema, request.body, 'request');
      const current = await queues.topicsOf(name, settings.topics ?? [name]);
      requireGroupAccess(identityOf(request), name, [...(settings.topics ?? []), ...current]);
      await queues.define(name, settings);
      return {};
    }),
  });
  for (const action of workerActions) {
    const use = post((name, request, signal) =>
      workers[action]({
        identity: identityOf(request),
        group: name,
        body: request.body,
        call: request.headers[leaseCallHeader],
        signal,
      }),
    );
    resource(router, `${group}/${action}`, use);
  }
  resource(
    router,
    `${group}/remove`,
    post(async (name, request) => {
      requireGroupAccess(identityOf(request), name, await queues.topicsOf(name));
      await queues.remove(name);
      return {};
    }),
  );
  resource(
    router,
    `${group}/replay`,
    post(async (name, request) => {
      const replay = parseInput(replayRequestSchema, request.body, 'request');
      requireGroupAccess(identityOf(request), name, await queues.topicsOf(name));
      await queues.replay(name, replay);
      return {};
    }),
  );
  resource(router, '/v1/works', { post: [...readJson(maxBatchBytes), workBatch(workers)] });
  return router;
}

function workBatch(workers: WorkerActions): RequestHandler {
  return async (request, response) => {
    const signal = disconnectSignal(response);
    const body = await workers.workForEach(request.body, signal);
    if (!signal.aborted) sendJson(response, 200, body);
  };
}

function respond(use: (group: string, request: Request, signal: AbortSignal) => Promise<object>): RequestHandler {
  return async (request, response) => {
    const name = topicOfSegment(pathParameter(request.params, 'group'));
    const group = parseInput(groupNameSchema, name, 'group');
    const signal = disconnectSignal(response);
    const body = await use(group, request, signal);
    if (!signal.aborted) sendJson(response, 200, body);
  };
}
