import { limits } from '@grapevine/shared/contracts/limits.ts';
import { hashSchema, type Message, type MessagesByIdResponse } from '@grapevine/shared/contracts/node-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { parseInput } from '@grapevine/shared/http/parse.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import { type RequestHandler, Router } from 'express';
import { z } from 'zod';
import type { NodeService } from '../node-service.ts';
import { messageJson } from '../views/message-json.ts';
import type { ReadableViews } from '../views/readable-views.ts';
import type { StoredEntry } from '../views/stored-entry.ts';
import { allow, identityOf, viewsFor } from './authorize.ts';
import { admitBodies, type BodyBudget } from './body-budget.ts';
import { isUnchanged } from './conditional.ts';
import { awaitConsistency } from './consistency.ts';
import { messageProof, type ProvablePlace } from './message-proof.ts';
import { type PublishBatchOptions, publishForEach } from './publish-batch.ts';
import { publishFor } from './publish-request.ts';
import { consistencyParameters, parseQuery, textParameter } from './query.ts';
import { readJson } from './read-json.ts';
import { pathParameter, resource, sendJson } from './routing.ts';

export interface MessagesOptions extends PublishBatchOptions {
  readonly treeHash: TreeHash;
  /** Largest message body in bytes. */
  readonly maxBodyBytes: number;
  readonly budget: BodyBudget;
}

const messageQuery = z.strictObject(consistencyParameters);
const batchQuery = z.strictObject({ ...consistencyParameters, ids: textParameter });
const idsSchema = z.array(hashSchema).max(limits.idsPerRead, `expected at most ${limits.idsPerRead} ids`);
const noQuery = z.strictObject({});

/** `/v1/messages`: publishes messages, reads them by id and proves that they are in a log. `/v1/publishes` publishes for several callers. */
export function messagesRoutes(options: MessagesOptions): Router {
  const { service, treeHash, maxBodyBytes, budget } = options;
  const router = Router();
  const read = allow('messages:read');
  const maxBytes = maxRequestBytes(maxBodyBytes);
  const admit = admitBodies(budget, maxBytes);
  resource(router, '/v1/messages', {
    get: [read, readBatch(service)],
    post: [allow('messages:write'), admit, ...readJson(maxBytes), publish(service)],
  });
  resource(router, '/v1/publishes', {
    post: [
      admit,
      ...readJson(maxBytes),
      async (request, response) => sendJson(response, 200, await publishForEach(options, request.body)),
    ],
  });
  resource(router, '/v1/messages/:id', { get: [read, readMessage(service)] });
  resource(router, '/v1/messages/:id/proof', { get: [read, proveMessage(service, treeHash)] });
  return router;
}

/**
 * Returns the maximum size of a publish request in bytes. It has room for one message of maximum size with all bytes
 * escaped (6 bytes each in JSON) and all its headers, and for full batches of ordinary messages. Beyond 32 MiB, parsing
 * would block the node for too long.
 */
export function maxRequestBytes(maxBodyBytes: number): number {
  return Math.min(32 * 1024 * 1024, 1024 * 1024 + 16 * maxBodyBytes);
}

function publish(service: NodeService): RequestHandler {
  return async (request, response) => {
    parseQuery(noQuery, request);
    const { status, body } = await publishFor(identityOf(request), request.body, service);
    sendJson(response, status, body);
  };
}

function readBatch(service: NodeService): RequestHandler {
  return async (request, response) => {
    const query = parseQuery(batchQuery, request);
    const ids = parseInput(idsSchema, query.ids.split(','), 'ids');
    await awaitConsistency(service, query);
    const views = viewsFor(request, service);
    const stored = await service.bodies.complete(ids.flatMap((id) => views.message(id) ?? []));
    const found = new Map(stored.map((one) => [one.id, messageJson(one)]));
    const items = ids.map((id): Message | null => found.get(id) ?? null);
    const missing = ids.filter((_, i) => items[i] === null);
    const erased = missing.filter((id) => views.locate(id) !== undefined);
    sendJson(response, 200, { items, erased } satisfies MessagesByIdResponse);
  };
}

function readMessage(service: NodeService): RequestHandler {
  return async (request, response) => {
    const id = parseInput(hashSchema, pathParameter(request.params, 'id'), 'id');
    await awaitConsistency(service, parseQuery(messageQuery, request));
    const stored = requireMessage(viewsFor(request, service), service.name, id);
    // The id is a hash of the content, so it is a strong entity tag.
    if (isUnchanged(request, response, `"${id}"`)) return;
    const [message] = await service.bodies.complete([stored]);
    if (message === undefined) throw erasedError(service.name, stored.entry, id);
    sendJson(response, 200, messageJson(message));
  };
}

function proveMessage(service: NodeService, treeHash: TreeHash): RequestHandler {
  return async (request, response) => {
    const id = parseInput(hashSchema, pathParameter(request.params, 'id'), 'id');
    await awaitConsistency(service, parseQuery(messageQuery, request));
    const views = viewsFor(request, service);
    const stored = views.message(id);
    const [message] = stored === undefined ? [] : await service.bodies.complete([stored]);
    const { origin, seq } = message?.entry ?? requirePlace(views, service.name, id);
    sendJson(response, 200, messageProof(service, treeHash, { id, origin, seq, entry: message?.entry }));
  };
}

function requireMessage(views: ReadableViews, node: string, id: string): StoredEntry {
  const stored = views.message(id);
  if (stored !== undefined) return stored;
  throw erasedError(node, requirePlace(views, node, id), id);
}

function erasedError(node: string, { origin, seq }: Pick<ProvablePlace, 'origin' | 'seq'>, id: string): GrapevineError {
  const detail = `Node ${node} has erased message ${id}, entry ${seq} of origin ${origin}.`;
  return new GrapevineError('ERASED', detail);
}

function requirePlace(views: ReadableViews, node: string, id: string): Pick<ProvablePlace, 'origin' | 'seq'> {
  const place = views.locate(id);
  if (place === undefined) throw new GrapevineError('NOT_FOUND', `Node ${node} has no message ${id}.`);
  return place;
}
