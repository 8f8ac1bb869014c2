import type { IncomingMessage, ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import { consistencyHeader, forwardHeader, identityHeader } from '@grapevine/shared/contracts/headers.ts';
import type { Operation } from '@grapevine/shared/contracts/operation.ts';
import { leaseCallHeader } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { requestIdHeader } from '@grapevine/shared/http/problem-handler.ts';
import type { PeerFetch } from '@grapevine/shared/http-client/peer-fetch.ts';
import type { StreamedResponse } from '@grapevine/shared/http-client/streamed-call.ts';
import { type Clock, repeat, type Timer } from '@grapevine/shared/ports/clock.ts';
import { traceparentHeader } from '@grapevine/shared/telemetry/tracing/traceparent.ts';
import type { ClusterNode } from '../node/cluster-node.ts';

/**
 * The request headers that are passed on to the owner. `forwardHeader` is left out, so that a request takes one hop at
 * most. The owner checks the caller's identity itself.
 */
const requestHeaders = [
  identityHeader,
  'content-type',
  requestIdHeader,
  traceparentHeader,
  consistencyHeader,
  leaseCallHeader,
];
const responseHeaders = ['content-type', 'content-length', 'retry-after'];
/**
 * The most forwarded requests in progress, each of which needs its own connection. That is a quarter of the waiting
 * workers that one BFF can have.
 */
const maxOpen = 4_096;
/**
 * Time between two checks whether the owners are alive, in milliseconds. After an owner has failed, a request that was
 * forwarded to it can hang this much longer.
 */
const checkMs = 200;

/** A request that this node has refused, and may forward to the owner of its group or topic. */
interface Refused {
  readonly operation: Operation;
  readonly request: IncomingMessage;
  /** The JSON of the request's body, if the request has a body. */
  readonly json: unknown;
  readonly response: ServerResponse;
}

/** Passes requests on to the owners of their groups and topics, for BFFs that cannot reach these owners. */
export class Forwarder {
  readonly #node: Pick<ClusterNode, 'members'>;
  readonly #fetch: PeerFetch;
  /** The requests in progress. A request that is to be aborted when its owner fails has that owner's name. */
  readonly #open = new Map<AbortController, string | undefined>();
  readonly #clock: Clock;
  #timer: Pick<Timer, 'close'> | undefined;

  constructor(node: Pick<ClusterNode, 'members'>, fetch: PeerFetch, clock: Clock) {
    this.#clock = clock;
    this.#node = node;
    this.#fetch = fetch;
  }

  /**
   * Sends the owner's response if `error` is `NOT_OWNER` and names the node that the caller cannot reach. Otherwise
   * throws `error`, from which the caller learns of a new owner. Throws `UPSTREAM_FAILED` if the outcome is unknown.
   */
  async forward(error: unknown, refused: Refused): Promise<void> {
    const { operation, request, json, response } = refused;
    const name = request.headers[forwardHeader];
    const isWanted =
      error instanceof GrapevineError && error.code === 'NOT_OWNER' && error.extensions['owner'] === name;
    const owner = isWanted ? this.#alive().find((member) => member.name === name) : undefined;
    if (owner === undefined || this.#open.size >= maxOpen || !request.socket.writable) throw error;
    const call = new AbortController();
    const abort = (): void => call.abort();
    // Only reads and repeatable requests are aborted when the owner fails. An owner that has only paused could still
    // carry out any other request, after the caller has repeated it.
    this.#open.set(call, operation.method === 'GET' || operation.repeatable === true ? owner.name : undefined);
    this.#timer ??= repeat(this.#clock, () => this.#check(), checkMs);
    response.once('close', abort);
    try {
      const { pathname, search } = new URL(request.url ?? '', owner.http);
      const headers = picked(request.headers, requestHeaders);
      const body = json === undefined ? {} : { body: JSON.stringify(json) };
      const sent = { method: operation.method, headers, ...body, signal: call.signal };
      await relay(await this.#fetch(new URL(owner.http).origin + pathname + search, sent), response);
    } catch (cause) {
      if ((cause as NodeJS.ErrnoException).code === 'ECONNREFUSED') throw error;
      throw new GrapevineError('UPSTREAM_FAILED', `Got no response from the node ${owner.name}.`, { cause });
    } finally {
      response.off('close', abort);
      this.#end(call);
    }
  }

  /** Ends all requests, because the requests of workers can wait for long. */
  close(): void {
    for (const call of this.#open.keys()) call.abort();
  }

  #end(call: AbortController): void {
    this.#open.delete(call);
    if (this.#open.size > 0) return;
    this.#timer?.close();
    this.#timer = undefined;
  }

  /**
   * Aborts the calls to owners that are no longer alive. Another node replaces an owner that hangs, long before such a
   * call would time out.
   */
  #check(): void {
    const alive = new Set(this.#alive().map(({ name }) => name));
    for (const [call, name] of this.#open) if (name !== undefined && !alive.has(name)) call.abort();
  }

  #alive(): ReturnType<ClusterNode['members']> {
    return this.#node.members().filter(({ state }) => state === 'alive');
  }
}

async function relay({ status, headers, body }: StreamedResponse, response: ServerResponse): Promise<void> {
  response.writeHead(status, picked(headers, responseHeaders));
  // A failure closes the caller's connection, and the caller needs no other signal.
  await pipeline(body, response).catch(() => undefined);
}

function picked(headers: Readonly<Record<string, unknown>>, names: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    names.flatMap((name) => (headers[name] === undefined ? [] : [[name, String(headers[name])]])),
  );
}
