/** Starts cluster clients with real nodes in memory or with scripted, possibly faulty servers. */
import { createServer, type RequestListener } from 'node:http';
import type { TestContext } from 'node:test';
import type { Member } from '@grapevine/shared/contracts/node-api.ts';
import { problemOf } from '@grapevine/shared/contracts/problem.ts';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { type ListeningServer, listen } from '@grapevine/shared/http/listen.ts';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { fixedKey } from '@grapevine/shared/identity/identity-keys.fixture.ts';
import type { ChannelRequest } from '@grapevine/shared/node-calls/json-call.ts';
import { NodeFailure } from '@grapevine/shared/node-calls/node-failure.ts';
import { type Clock, ManualClock, systemClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { type FrontedCluster, startFrontedCluster } from '@grapevine/test/fixtures/nodes/fronted-cluster.ts';
import type { Logger } from 'pino';
import type { Caller } from './caller.ts';
import { ClusterClient } from './cluster-client.ts';
import type { CallObserver } from './nodes/cluster-calls.ts';
import type { NodeChannel } from './nodes/node-channel.ts';

const keys = fixedKey(new Uint8Array(32).fill(7));

export const ada: Caller = { identity: { subject: 'ada', scopes } };

export interface ClientUnderTest extends AsyncDisposable {
  readonly cluster: FrontedCluster;
  readonly client: ClusterClient;
}

/** Starts a new cluster and a client with all its nodes as seeds. */
export async function startClient(
  nodes = 3,
  requestTimeoutMs = 10_000,
  clock: Clock = systemClock,
): Promise<ClientUnderTest> {
  const cluster = await startFrontedCluster(nodes, keys);
  const client = clientFor(cluster.seeds, requestTimeoutMs, undefined, clock);
  return {
    cluster,
    client,
    async [Symbol.asyncDispose]() {
      await client.stop();
      await cluster.stop();
    },
  };
}

export function clientFor(
  seeds: readonly string[],
  requestTimeoutMs = 10_000,
  onAttempt: CallObserver = () => {},
  clock: Clock = systemClock,
  logger?: Logger,
): ClusterClient {
  return new ClusterClient({
    name: 'test',
    seeds,
    signer: new IdentitySigner(keys, 'node', systemClock),
    clock,
    random: new SeededRandom(1),
    requestTimeoutMs,
    onAttempt,
    logger,
  });
}

export interface SentRequest extends ChannelRequest {
  readonly node: string;
  readonly atMs: number;
}

/**
 * Returns a client of `count` nodes without sockets, on a manual clock. `respond` returns the body, error or failure of
 * each request, except those for membership and health. The others are listed in `sent`.
 */
export function clientInMemory(
  t: Pick<TestContext, 'after'>,
  count: number,
  respond: (request: SentRequest) => unknown,
): { readonly client: ClusterClient; readonly clock: ManualClock; readonly sent: readonly SentRequest[] } {
  const clock = new ManualClock();
  const sent: SentRequest[] = [];
  const seeds = Array.from({ length: count }, (_, i) => `http://node-${i}.invalid`);
  const members = seeds.map((url, i) => memberAt(url, i, false));
  const outcomeOf = (node: string, request: ChannelRequest): unknown => {
    if (request.path === '/v1/members') return { self: node, members, incompatible: [], forgotten: [] };
    if (request.path === '/healthz') return {};
    const one = { ...request, node, atMs: clock.monotonicMs() };
    sent.push(one);
    return respond(one);
  };
  const connect = (url: string): NodeChannel => ({
    url,
    host: { away: false, shouldAvoid: false },
    async request(request) {
      const body = await outcomeOf(`node-${seeds.indexOf(url)}`, request);
      if (body instanceof NodeFailure) throw body;
      if (body instanceof GrapevineError) return { status: body.status, headers: {}, body: problemOf(body) };
      return { status: 200, headers: {}, body };
    },
    open: () => Promise.reject(new NodeFailure('refused', 'these nodes have no streams')),
    close: () => Promise.resolve(),
  });
  const signer = new IdentitySigner(keys, 'node', clock);
  const random = new SeededRandom(1);
  const client = new ClusterClient({ name: 'test', seeds, signer, clock, random, requestTimeoutMs: 10_000, connect });
  t.after(() => client.stop());
  return { client, clock, sent };
}

export interface ScriptedNode extends AsyncDisposable {
  readonly url: string;
  /** Requested paths, without those for the membership. */
  readonly asked: string[];
  /** Further members that the node reports. */
  readonly others: string[];
  /** Those of them that it reports as dead. */
  readonly dead: Set<string>;
}

/**
 * Starts a server that reports itself and `named` as members; `handle` responds to all other requests. `ownUrl` returns
 * the URL under which it reports itself, if clients cannot use its address directly.
 */
export async function startScriptedNode(
  handle: RequestListener,
  named: readonly string[] = [],
  ownUrl: () => string | undefined = () => undefined,
): Promise<ScriptedNode> {
  const asked: string[] = [];
  const others = [...named];
  const dead = new Set<string>();
  const server: ListeningServer = await listen(
    createServer((request, response) => {
      if (request.url === '/v1/members') {
        const members = [ownUrl() ?? server.url, ...others].map((url, i) => memberAt(url, i, dead.has(url)));
        const report = { self: 'node-0', members, incompatible: [], forgotten: [] };
        response.setHeader('content-type', 'application/json').end(JSON.stringify(report));
        return;
      }
      asked.push(request.url ?? '');
      handle(request, response);
    }),
    { name: 'scripted', host: '127.0.0.1', port: 0, portFlag: '-', drainMs: 0 },
  );
  return { url: server.url, asked, others, dead, [Symbol.asyncDispose]: () => server.stop() };
}

/** Returns a handler for a node without messages, at which `stream` responds to requests for streams. */
export function withStreams(stream: RequestListener): RequestListener {
  const root = { node: 'node-0', origin: '0'.repeat(32), root: '0'.repeat(64), messages: 0, origins: 0, token: 'AQAA' };
  return (request, response) => {
    if (request.url === '/v1/root') response.setHeader('content-type', 'application/json').end(JSON.stringify(root));
    else stream(request, response);
  };
}

function memberAt(http: string, index: number, isDead: boolean): Member {
  const state = isDead ? 'dead' : 'alive';
  const counters = { bootEpoch: 1, incarnation: 1, heartbeat: 1, versions: { lowest: 1, highest: 1 }, messages: 0 };
  return { name: `node-${index}`, origin: '0'.repeat(32), http, udp: '127.0.0.1:9', state, ...counters };
}
