import {
  type GroupReport,
  type GroupSettings,
  type GroupSummary,
  groupNameSchema,
  type WaitingMessage,
} from '@grapevine/shared/contracts/queue-api.ts';
import { topicOfSegment } from '@grapevine/shared/contracts/topic-name.ts';
import { parseInput } from '@grapevine/shared/http/parse.ts';
import type { Request, Router } from 'express';
import type { z } from 'zod';
import {
  groupChangesSchema,
  noQuerySchema,
  queueQuerySchema,
  queuesQuerySchema,
  replayBodySchema,
} from '../contract/requests.ts';
import type { groupListSchema, groupReportSchema, groupSchema, unsettledMessageSchema } from '../contract/responses.ts';
import { linkNext } from '../link-next.ts';
import type { Context } from '../resolvers.ts';
import { type ResourcePorts, serveResource } from '../resource.ts';

/** Nodes check the permissions for the group and its topics. */
const scope = 'queues:work';

/** `GET /queues`: the groups that the caller may use, in byte order of their names. */
export function serveQueues(router: Router, ports: ResourcePorts): void {
  serveResource(router, '/queues', ports, {
    get: {
      scope,
      async handle(request, response, { client, caller }) {
        const part = parseInput(queuesQuerySchema, request.query, 'query');
        const { groups, next } = await client.queues.list(caller, part);
        linkNext(request, response, 'after', next);
        response.json({ items: groups.map(groupView), next } satisfies z.output<typeof groupListSchema>);
      },
    },
  });
}

/** `GET|PATCH|DELETE /queues/{group}`: its state, with the messages that wait; its settings; its end. */
export function serveQueue(router: Router, ports: ResourcePorts): void {
  serveResource(router, '/queues/:group', ports, {
    get: {
      scope,
      async handle(request, response, { client, caller }) {
        const part = parseInput(queueQuerySchema, request.query, 'query');
        const report = await client.queues.inspect(caller, groupOf(request), part);
        linkNext(request, response, 'after', report.next);
        response.json(reportView(report));
      },
    },
    patch: {
      scope,
      async handle(request, response, context) {
        const group = groupOf(request);
        parseInput(noQuerySchema, request.query, 'query');
        const changes = parseInput(groupChangesSchema, await ports.readJson(request, response), 'request');
        await context.client.queues.define(context.caller, group, settingsOf(changes));
        response.json(await stateOf(context, group));
      },
    },
    delete: {
      scope,
      async handle(request, response, { client, caller }) {
        parseInput(noQuerySchema, request.query, 'query');
        await client.queues.remove(caller, groupOf(request));
        response.status(204).end();
      },
    },
  });
}

/** `POST /queues/{group}/replay`: delivers messages once more. */
export function serveReplay(router: Router, ports: ResourcePorts): void {
  serveResource(router, '/queues/:group/replay', ports, {
    post: {
      scope,
      async handle(request, response, context) {
        const group = groupOf(request);
        parseInput(noQuerySchema, request.query, 'query');
        const { from } = parseInput(replayBodySchema, await ports.readJson(request, response), 'request');
        await context.client.queues.replay(context.caller, group, { fromMs: Date.parse(from) });
        response.json(await stateOf(context, group));
      },
    },
  });
}

export function groupOf({ params: { group } }: Request): string {
  return parseInput(groupNameSchema, topicOfSegment(typeof group === 'string' ? group : ''), 'group');
}

function settingsOf(changes: z.output<typeof groupChangesSchema>): GroupSettings {
  const { ordered: isOrdered, paused: isPaused, skipBefore, ...others } = changes;
  return {
    ...others,
    isOrdered,
    isPaused,
    skipBeforeMs: skipBefore === undefined ? undefined : Date.parse(skipBefore),
  };
}

async function stateOf({ client, caller }: Context, group: string): Promise<z.output<typeof groupSchema>> {
  return groupView(await client.queues.inspect(caller, group, { limit: 1 }));
}

function groupView(summary: GroupSummary): z.output<typeof groupSchema> {
  const { group: name, topics, isOrdered: ordered, isPaused: paused, oldestMs, ...others } = summary;
  const { maxAttempts, maxInFlight, owner, depth, inFlight, retrying, deadLetters } = others;
  const oldestAt = oldestMs === null ? null : new Date(oldestMs).toISOString();
  const figures = { owner, depth, oldestAt, inFlight, retrying, deadLetters };
  return { name, topics, ordered, maxAttempts, maxInFlight, paused, ...figures };
}

function reportView(report: GroupReport): z.output<typeof groupReportSchema> {
  return { ...groupView(report), unsettled: report.unsettled.map(messageView), next: report.next };
}

function messageView(message: WaitingMessage): z.output<typeof unsettledMessageSchema> {
  const { key, publishedMs, atMs, ...others } = message;
  return {
    ...others,
    key: key ?? undefined,
    publishedAt: new Date(publishedMs).toISOString(),
    until: atMs === undefined ? undefined : new Date(Math.round(atMs)).toISOString(),
  };
}
