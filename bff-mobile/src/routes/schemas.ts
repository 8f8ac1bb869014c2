import { consistencyHeader } from '@grapevine/shared/contracts/headers.ts';
import { jsonSchemaSchema, type SchemaInfo } from '@grapevine/shared/contracts/message-schema.ts';
import { nameInSegment } from '@grapevine/shared/contracts/topic-name.ts';
import { topicPatternSchema } from '@grapevine/shared/contracts/topic-pattern.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { parseInput } from '@grapevine/shared/http/parse.ts';
import { hlcHexMs } from '@grapevine/shared/log/hlc.ts';
import type { Request, Response, Router } from 'express';
import type { z } from 'zod';
import { requiredConsistency, tokenJoiner } from '../consistency-header.ts';
import { checkBodySchema, noQuerySchema, setSchemaQuerySchema, writeQuerySchema } from '../contract/requests.ts';
import type { changedSchemaSchema, schemaInfoSchema } from '../contract/responses.ts';
import type { JsonReader } from '../read-json.ts';
import type { Context } from '../resolvers.ts';
import { type ResourcePorts, serveResource } from '../resource.ts';

/** Who may read or write a topic may read its schema. */
const reading = { scope: ['messages:read', 'messages:write'] } as const;
/** Header with the version of a schema, whose response is the schema itself. */
const versionHeader = 'Grapevine-Schema-Version';

/** `GET /schemas`: the schemas that cover a topic which the caller may read or write. */
export function serveSchemas(router: Router, ports: ResourcePorts): void {
  serveResource(router, '/schemas', ports, {
    get: {
      ...reading,
      async handle(request, response, { client, caller }) {
        parseInput(noQuerySchema, request.query, 'query');
        const items = await client.schemas(caller, requiredConsistency(request));
        response.json({ items: items.map(infoOf) });
      },
    },
  });
}

/** `GET|PUT|DELETE /schemas/{pattern}`. The bodies are JSON Schemas, so a file can be sent and fetched as it is. */
export function serveSchema(router: Router, ports: ResourcePorts): void {
  serveResource(router, '/schemas/:pattern', ports, {
    get: { ...reading, handle: sendSchema },
    put: {
      scope: 'cluster:admin',
      handle: (request, response, context) => putSchema(request, response, context, ports.readJson),
    },
    delete: { scope: 'cluster:admin', handle: deleteSchema },
  });
}

/** `POST /schemas/{pattern}/check`: whether a message would be accepted. */
export function serveSchemaCheck(router: Router, ports: ResourcePorts): void {
  serveResource(router, '/schemas/:pattern/check', ports, {
    post: {
      ...reading,
      async handle(request, response, { client, caller }) {
        const pattern = patternOf(request);
        parseInput(noQuerySchema, request.query, 'query');
        const { body } = parseInput(checkBodySchema, await ports.readJson(request, response), 'request');
        response.json(infoOf(await client.checkBody(caller, pattern, body)));
      },
    },
  });
}

async function sendSchema(request: Request, response: Response, { client, caller }: Context): Promise<void> {
  const pattern = patternOf(request);
  parseInput(noQuerySchema, request.query, 'query');
  const found = await client.schema(caller, pattern, requiredConsistency(request));
  if (found === undefined) throw new GrapevineError('NOT_FOUND', `No schema applies to ${pattern}.`);
  response.set(versionHeader, String(found.version));
  // For a topic, the schema usually belongs to a longer list of topics.
  response.set('Content-Location', `${request.baseUrl}/schemas/${encodeURIComponent(found.pattern)}`);
  response.json(found.schema);
}

async function putSchema(
  request: Request,
  response: Response,
  { client, caller }: Context,
  readJson: JsonReader,
): Promise<void> {
  const pattern = patternOf(request);
  const query = parseInput(setSchemaQuerySchema, request.query, 'query');
  const joined = tokenJoiner(request);
  const schema = parseInput(jsonSchemaSchema, await readJson(request, response), 'schema');
  const { version, heldBy, token, warnings } = await client.setSchema(
    caller,
    { pattern, schema, ...query },
    requiredConsistency(request),
  );
  const changed = { pattern, version, heldBy, token: joined(token), warnings } satisfies z.output<
    typeof changedSchemaSchema
  >;
  response.set(consistencyHeader, changed.token).json(changed);
}

async function deleteSchema(request: Request, response: Response, { client, caller }: Context): Promise<void> {
  const pattern = patternOf(request);
  const concern = parseInput(writeQuerySchema, request.query, 'query');
  const joined = tokenJoiner(request);
  const { token } = await client.setSchema(caller, { pattern, ...concern }, requiredConsistency(request));
  response.set(consistencyHeader, joined(token)).status(204).end();
}

function patternOf(request: Request): string {
  const { pattern } = request.params;
  return parseInput(topicPatternSchema, nameInSegment(typeof pattern === 'string' ? pattern : ''), 'pattern');
}

function infoOf({ pattern, version, author, hlc }: SchemaInfo): z.output<typeof schemaInfoSchema> {
  return { pattern, version, author, at: new Date(hlcHexMs(hlc)).toISOString() };
}
