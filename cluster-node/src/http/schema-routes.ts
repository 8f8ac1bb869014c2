import {
  checkBodyRequestSchema,
  type SchemaInfo,
  type SchemaResponse,
  type SchemasResponse,
  schemaLimits,
  setSchemaRequestSchema,
} from '@grapevine/shared/contracts/message-schema.ts';
import { topicPatternSchema } from '@grapevine/shared/contracts/topic-pattern.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { parseInput } from '@grapevine/shared/http/parse.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { hlcToHex } from '@grapevine/shared/log/hlc.ts';
import { type Request, type RequestHandler, Router } from 'express';
import { z } from 'zod';
import type { NodeService } from '../node-service.ts';
import { requireBodySize } from '../publisher.ts';
import type { SchemaVersion } from '../views/topic-schemas.ts';
import { allow, identityOf } from './authorize.ts';
import { awaitConsistency } from './consistency.ts';
import { maxRequestBytes } from './messages-routes.ts';
import { consistencyParameters, parseQuery } from './query.ts';
import { readJson } from './read-json.ts';
import { pathParameter, resource, sendJson } from './routing.ts';

/** A schema with all characters escaped or of three bytes, and the other fields. */
const maxSetBytes = 6 * schemaLimits.length + 4_096;
const readQuery = z.strictObject(consistencyParameters);

/** `/v1/schemas`: the schemas of messages. `maxBodyBytes` is the largest body of a message. */
export function schemaRoutes(service: NodeService, maxBodyBytes: number): Router {
  const router = Router();
  resource(router, '/v1/schemas', {
    get: [listSchemas(service)],
    post: [allow('cluster:admin'), ...readJson(maxSetBytes), setSchema(service)],
  });
  resource(router, '/v1/schemas/:pattern', { get: [readSchema(service)] });
  resource(router, '/v1/schemas/:pattern/check', {
    post: [...readJson(maxRequestBytes(maxBodyBytes)), checkBody(service, maxBodyBytes)],
  });
  return router;
}

function listSchemas(service: NodeService): RequestHandler {
  return async (request, response) => {
    await awaitConsistency(service, parseQuery(readQuery, request));
    const items = service.schemas.all().filter(({ pattern }) => mayRead(request, pattern));
    sendJson(response, 200, { items: items.map(infoOf) } satisfies SchemasResponse);
  };
}

function readSchema(service: NodeService): RequestHandler {
  return async (request, response) => {
    await awaitConsistency(service, parseQuery(readQuery, request));
    const found = requireSchema(service, request);
    sendJson(response, 200, { ...infoOf(found), schema: found.schema ?? true } satisfies SchemaResponse);
  };
}

function setSchema(service: NodeService): RequestHandler {
  return async (request, response) => {
    await awaitConsistency(service, parseQuery(readQuery, request));
    const change = parseInput(setSchemaRequestSchema, request.body, 'request');
    const result = await service.schemas.set(identityOf(request).subject, change);
    sendJson(response, result.heldBy >= change.acks ? 201 : 202, result);
  };
}

function checkBody(service: NodeService, maxBodyBytes: number): RequestHandler {
  return async (request, response) => {
    const { body } = parseInput(checkBodyRequestSchema, request.body, 'request');
    const found = requireSchema(service, request);
    requireBodySize(Buffer.byteLength(body), maxBodyBytes);
    await service.schemas.loading;
    service.schemas.requireMatchWith(found, body);
    sendJson(response, 200, infoOf(found));
  };
}

/** Returns the schema that the path names. A schema that the caller may not read looks like one that does not exist. */
function requireSchema(service: NodeService, request: Request): SchemaVersion {
  const pattern = parseInput(topicPatternSchema, pathParameter(request.params, 'pattern'), 'pattern');
  const found = service.schemas.find(pattern);
  if (found !== undefined && mayRead(request, pattern)) return found;
  const detail = pattern.endsWith('*') ? `There is no schema for ${pattern}.` : `No schema applies to ${pattern}.`;
  throw new GrapevineError('NOT_FOUND', detail);
}

/** Whether the caller may read or write a topic that `pattern` selects. */
function mayRead(request: Request, pattern: string): boolean {
  const identity = identityOf(request);
  return (['messages:read', 'messages:write'] as const).some((scope) => topicAccess(identity, scope).overlaps(pattern));
}

function infoOf({ pattern, version, author, hlc }: SchemaVersion): SchemaInfo {
  return { pattern, version, author, hlc: hlcToHex(hlc) };
}
