import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { json } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { publishBatchResponseSchema, publishBatchSchema } from '@grapevine/shared/contracts/messages/publish-batch.ts';
import { membersResponseSchema } from '@grapevine/shared/contracts/node-api.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { problemOf } from '@grapevine/shared/contracts/problem.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { type ListeningServer, listen } from '@grapevine/shared/http/listen.ts';
import { requestIdHeader, sendProblem } from '@grapevine/shared/http/problem-handler.ts';
import { Pool } from 'undici';

/** Headers that belong to one connection and are not forwarded. */
const hopByHop = new Set(['connection', 'keep-alive', 'transfer-encoding', 'host', 'content-length']);
const refusal = new GrapevineError('NOT_YET', 'Another node has to respond to this request.');

/**
 * A proxy in front of each node, whose address replaces the node's in member lists. It records by request id which node
 * responded, and can keep a node from responding to a request.
 */
export class NodeTaps implements AsyncDisposable {
  readonly #taps = new Map<string, { readonly server: ListeningServer; readonly pool: Pool }>();
  /** The node that responded, by request id. */
  readonly #answered = new Map<string, string>();
  /** The node that must not respond, by request id. */
  readonly #barred = new Map<string, string>();
  /** The only node that may respond, by request id. */
  readonly #assigned = new Map<string, string>();

  /** Addresses of the proxies. */
  get urls(): readonly string[] {
    return [...this.#taps.values()].map(({ server }) => server.url);
  }

  /** From now on, clients reach the node called `node` at `url` only through its proxy. */
  async add(node: string, url: string): Promise<void> {
    const pool = new Pool(url, { connections: 64 });
    const http = createServer((request, response) => {
      this.#pass(node, pool, request, response).catch(() => response.destroy());
    });
    const server = await listen(http, { name: node, host: '127.0.0.1', port: 0, portFlag: '-', drainMs: 0 });
    this.#taps.set(node, { server, pool });
  }

  /** Returns which node responded to the request with this id, and forgets it. */
  take(requestId: string): string | undefined {
    const node = this.#answered.get(requestId);
    this.#answered.delete(requestId);
    this.#barred.delete(requestId);
    this.#assigned.delete(requestId);
    return node;
  }

  /** `node` will respond to this request that it is not up to date. */
  bar(node: string, requestId: string): void {
    this.#barred.set(requestId, node);
  }

  /** All nodes but `node` will respond to this request that they are not up to date. */
  assign(node: string, requestId: string): void {
    this.#assigned.set(requestId, node);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#taps.values()].map(({ server, pool }) => Promise.all([server.stop(), pool.destroy()])));
  }

  async #pass(node: string, pool: Pool, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = 'GET', url = '/' } = request;
    const headers = Object.fromEntries(Object.entries(request.headers).filter(([name]) => !hopByHop.has(name)));
    if (url === operations.publishBatch.path) {
      // Each publish of a batch has its own id, and may have to go to another node.
      const { publishes } = publishBatchSchema.parse(await json(request));
      const responses = publishes.map(async (publish) => {
        if (this.#refuses(node, publish.requestId)) return { status: refusal.status, body: problemOf(refusal) };
        const body = JSON.stringify({ publishes: [publish] });
        const answer = await pool.request({ method: 'POST', path: url, headers, body });
        const [first] = publishBatchResponseSchema.parse(await answer.body.json()).responses;
        if (first !== undefined && first.status < 300) this.#answered.set(publish.requestId ?? '', node);
        return first;
      });
      const body = JSON.stringify({ responses: await Promise.all(responses) });
      response.writeHead(200, { 'content-type': 'application/json' }).end(body);
      return;
    }
    const id = request.headers[requestIdHeader];
    if (this.#refuses(node, id)) {
      request.resume();
      sendProblem(request, response, refusal);
      return;
    }
    const answer = await pool.request({
      method: method === 'POST' ? 'POST' : 'GET',
      path: url,
      headers,
      body: request,
    });
    if (typeof id === 'string' && answer.statusCode < 300) this.#answered.set(id, node);
    const passed = Object.entries(answer.headers).filter(([name]) => !hopByHop.has(name));
    response.writeHead(answer.statusCode, Object.fromEntries(passed));
    if (url === '/v1/members' && answer.statusCode === 200) {
      response.end(JSON.stringify(this.#tapped(await answer.body.json())));
      return;
    }
    response.flushHeaders();
    await pipeline(answer.body, response);
  }

  #refuses(node: string, id: unknown): boolean {
    return typeof id === 'string' && (this.#barred.get(id) === node || (this.#assigned.get(id) ?? node) !== node);
  }

  #tapped(body: unknown): object {
    const { members, ...rest } = membersResponseSchema.parse(body);
    const moved = members.map((member) => ({
      ...member,
      http: this.#taps.get(member.name)?.server.url ?? member.http,
    }));
    return { ...rest, members: moved };
  }
}
