import type { IncomingMessage, ServerResponse } from 'node:http';
import { parse as parseQuery } from 'node:querystring';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { busyHeader } from '@grapevine/shared/contracts/headers.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import type { Command, DecodedRequest, Operation, SentResponse } from '@grapevine/shared/contracts/operation.ts';
import {
  bottleneckOf,
  type OperationName,
  type Operations,
  operations,
  scopesOf,
} from '@grapevine/shared/contracts/operations.ts';
import { Quota } from '@grapevine/shared/end-users/quota.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { readJson } from '@grapevine/shared/http/read-json.ts';
import { type Identity, type IdentityVerifier, requireScope } from '@grapevine/shared/identity/identity.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Cpu } from '@grapevine/shared/ports/cpu.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import type { Request, RequestHandler, Router } from 'express';
import { z } from 'zod';
import type { ClusterNode } from '../node/cluster-node.ts';
import { verifyCaller } from './authorize.ts';
import { awaitReadable, type Consistency } from './consistency.ts';
import type { Forwarder } from './forwarder.ts';
import { rejectOtherCells } from './other-cells.ts';
import { ReadPacer } from './read-pacer.ts';
import { reportWaiting } from './report-waiting.ts';
import { resource, sendJson } from './routing.ts';

/**
 * Limit for all request bodies in memory, according to their `Content-Length`: twice the default queue, or a dozen
 * requests of maximum size. A body counts until its response has ended. A body takes more memory once it is parsed.
 */
const maxBodiesBytes = 64 * 1024 * 1024;

/** A request in progress. A handler may set the status and headers of `response`. */
export interface Exchange {
  readonly identity: Identity;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly clock: Clock;
  readonly random: Random;
  /** Throws `DEADLINE_EXCEEDED` if the caller has given up, and closed its connection. */
  readonly requireCaller: () => void;
  /** Gives other requests their turn. A long read calls it between its parts: see `ReadPacer`. */
  readonly nextStep: () => Promise<void>;
}

/** The result of a handler that has sent its response itself, such as a stream or 304. */
export const responded = { hasResponded: true };

type Result<Name extends OperationName> = SentResponse<Operations[Name]> | typeof responded;

/** Serves an operation for a caller that has its scope, and returns the body of the response. */
export type Handler<Name extends OperationName> = (
  request: DecodedRequest<Operations[Name]>,
  exchange: Exchange,
) => Result<Name> | Promise<Result<Name>>;

export type Handlers<Names extends OperationName> = { readonly [Name in Names]: Handler<Name> };

type AnyHandler = (request: object, exchange: Exchange) => unknown;

export interface DispatcherOptions {
  readonly service: ClusterNode;
  /** Verifies identities of callers, for the audience `node`. */
  readonly verifier: IdentityVerifier;
  /** Largest message body in bytes. */
  readonly maxBodyBytes: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly cpu: Cpu;
  /** The name of the cluster, if it is one of several cells. */
  readonly cell?: string | undefined;
}

const noQuery = z.strictObject({});

/**
 * Adds a route for each operation that has a handler. The route checks the caller, decodes the request, calls the
 * handler and sends its result.
 */
export function routeOperations(
  router: Router,
  handlers: Partial<Handlers<OperationName>>,
  { service, verifier, maxBodyBytes, cell, clock, random, cpu }: DispatcherOptions,
  forwarder: Forwarder,
): void {
  const bodies = new Quota('bytes of requests in progress', Number.POSITIVE_INFINITY, maxBodiesBytes);
  const readPacer = new ReadPacer(service.views, clock);
  const readBody = ({ maxBytes }: Command, { subject }: Identity, response: ServerResponse): Promise<unknown> => {
    const { req: request } = response;
    if (maxBytes !== 'ofMessages') return readJson(request, maxBytes);
    const largest = maxRequestBytes(maxBodyBytes);
    response.on('close', bodies.take(subject, Math.min(Number(request.headers['content-length'] ?? largest), largest)));
    return readJson(request, largest);
  };
  const serve = (name: OperationName, handle: AnyHandler): RequestHandler => {
    const operation: Operation = operations[name];
    const scopes = scopesOf(name);
    // A request that needs a majority of the voters never gets `102 Processing` from `reportWaiting`. Such a request
    // waits for this node's earlier decisions as an owner, so it still counts as work of this node.
    const isReported = bottleneckOf(name) !== 'majority';
    const writer = bottleneckOf(name) === 'disk' ? service : undefined;
    const pacer = scopes.includes('messages:read') ? readPacer : undefined;
    return async (request, response) => {
      const identity = verifyCaller(verifier, request);
      if (scopes.length > 0) requireScope(identity, ...scopes);
      const decoded = decodeUrl(operation, request);
      let json: unknown;
      if (operation.method === 'POST') {
        const sent = await readBody(operation, identity, response);
        Object.assign(decoded, decodeBody(operation, sent));
        if (operation.node === 'owner') json = sent;
      }
      using _report = isReported ? reportWaiting(response, clock, writer) : undefined;
      if (cell !== undefined) await rejectOtherCells(service, cell, name, decoded);
      if (hasConsistency(decoded)) await awaitReadable(service, decoded, clock);
      using read = pacer && (await pacer.begin(identity.subject));
      // The caller has left while its read waited. No event `close` would end a stream that began now.
      if (read !== undefined && response.destroyed) return;
      const nextStep = read?.nextStep ?? nextTurn;
      const requireCaller = (): void => {
        if (!request.socket.writable) throw new GrapevineError('DEADLINE_EXCEEDED', 'The caller has disconnected.');
      };
      // The socket is read again between these two turns of the event loop. Only that read reveals a close that arrived
      // together with the request.
      if ('overwrites' in operation) await nextTurn().then(nextTurn).then(requireCaller);
      try {
        const result = await handle(decoded, { identity, request, response, clock, random, requireCaller, nextStep });
        if (result === responded) return;
        if (cpu.isBusy) response.setHeader(busyHeader, 'true');
        const bytes = sendJson(response, response.statusCode, result ?? {});
        pacer?.sent(identity.subject, response, bytes);
      } catch (error) {
        if (operation.node !== 'owner') throw error;
        await forwarder.forward(error, { operation, request, json, response });
      }
    };
  };
  const resources = new Map<string, { [Method in Operation['method']]?: RequestHandler }>();
  for (const name of Object.keys(operations) as OperationName[]) {
    const { path, method } = operations[name];
    // The cast is safe: the handler's input is decoded with the schemas of the same operation.
    const handle = handlers[name] as AnyHandler | undefined;
    if (handle !== undefined) resources.getOrInsert(path, {})[method] = serve(name, handle);
  }
  for (const [path, methods] of resources) resource(router, path, methods);
}

/** Decodes the JSON body of a request, or of one item of a batch. */
export function decodeBody<Of extends Command>({ body, invalidBody }: Of, json: unknown): z.output<Of['body']> {
  return parseInput<Of['body']>(body, json, 'request', invalidBody);
}

function decodeUrl({ params, query }: Operation, request: Request): Record<string, unknown> {
  const values: Record<string, unknown> = {};
  for (const name in params) values[name] = params[name]?.(String(request.params[name]));
  const start = request.url.indexOf('?');
  if (start === -1 && query === undefined) return values;
  const texts = start === -1 ? {} : parseQuery(request.url.slice(start + 1));
  return Object.assign(values, parseInput(query ?? noQuery, texts, 'query'));
}

function hasConsistency(request: Partial<Consistency>): request is Consistency {
  return request.consistency !== undefined;
}

/**
 * Returns the maximum size of a request with messages, in bytes. The size allows for one message of maximum size with
 * all bytes escaped (6 bytes each in JSON) and all its headers, and for full batches of ordinary messages. Beyond 32
 * MiB, parsing would block the node for too long.
 */
function maxRequestBytes(maxBodyBytes: number): number {
  return Math.min(32 * 1024 * 1024, 1024 * 1024 + 16 * maxBodyBytes);
}
