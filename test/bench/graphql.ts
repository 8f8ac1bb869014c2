import { deepEqual } from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { z } from 'zod';
import { NodeFamily } from '../e2e/node-process.ts';
import { freeBasePort } from '../fixtures/free-base-port.ts';
import { readIdentityKey } from '../fixtures/key-files.ts';
import type { Benchmark, Contender } from './harness.ts';
import { keyFiles } from './proxies/bearers.ts';
import { type ProxyProcess, startNode } from './proxies/contenders.ts';
import { putScript } from './proxies/load.ts';
import { installRivals } from './rivals.ts';

const yogaName = 'graphql-yoga, default';
const load = { connections: 64, seconds: 4 };
const messages = 50;
const query = `query ($topic: String!) { messages(topic: $topic, last: ${messages}) {
  edges { cursor node { id author body seq createdAt } } pageInfo { hasNextPage hasPreviousPage startCursor endCursor } totalCount
} }`;
const question = JSON.stringify({ query, variables: { topic: 'bench' } });
/** The same query with a changing unused variable, so that no response comes from a cache. */
const freshQuestion = JSON.stringify({ query, variables: { topic: 'bench', nonce: '@' } });
const ourPath = '/web/graphql';

const answerSchema = z.object({
  data: z.object({ messages: z.object({ edges: z.array(z.unknown()).length(messages) }) }),
});

/**
 * CPU time of the server's process per page. All servers read from the same node with the same client library: the
 * others for each response, ours only for new ones. Ours also authenticates the caller, validates the node's response,
 * applies its limits, and writes logs and metrics.
 */
export const graphql: Benchmark = {
  name: 'graphql',
  title: `CPU time of the server per page of ${messages} messages from a node, ${load.connections} connections`,
  figures: [
    {
      what: 'unchanged topic, cached response',
      unit: 'µs',
      better: 'lower',
      targets: [{ against: yogaName, must: 5, aim: 8 }],
    },
    { what: 'new response', unit: 'µs', better: 'lower', targets: [{ against: yogaName, must: 2, aim: 4 }] },
  ],
  rounds: 5,
  prepare: async () => {
    installRivals((line) => console.error(line));
    const folder = mkdtempSync(join(tmpdir(), 'grapevine-bench-'));
    const family = await NodeFamily.create({ dataDir: folder, basePort: await freeBasePort(1) });
    const node = await family.start(1);
    const body = 'A message of about a hundred bytes, like those of people and machines. '.padEnd(100, '.');
    await node.api.publish({ messages: Array.from({ length: messages }, () => ({ topic: 'bench', body })) });
    const keys = keyFiles(folder);
    const settings = {
      GRAPEVINE_SECRETS__EDGE_KEY_FILE: keys['GRAPEVINE_SECRETS__EDGE_KEY_FILE'] ?? '',
      GRAPEVINE_SECRETS__CLUSTER_KEY_FILE: join(folder, 'cluster.key'),
      GRAPEVINE_BFF_WEB__PORT: '0',
      GRAPEVINE_BFF_WEB__SEEDS: JSON.stringify([node.api.url]),
    };
    const main = new URL('../../bff-web/src/main.ts', import.meta.url);
    const ours = await startNode('grapevine bff-web', main, [], join(folder, 'bff-web.log'), settings);
    const edgeKey = readIdentityKey(settings.GRAPEVINE_SECRETS__EDGE_KEY_FILE, 'edge-identity');
    const signer = new IdentitySigner(edgeKey, 'bff', systemClock);
    const identity = (): string => signer.sign({ subject: 'bench', scopes: ['messages:read'] });
    const rival = new URL('./graphql/rival-server.ts', import.meta.url);
    const startRival = (name: string, kind: string): Promise<ProxyProcess> =>
      startNode(
        name,
        rival,
        [kind, node.api.url, settings.GRAPEVINE_SECRETS__CLUSTER_KEY_FILE],
        join(folder, `${kind}.log`),
        {},
      );
    const rivals = [
      { path: '/graphql', process: await startRival(yogaName, 'yoga') },
      { path: '/graphql', process: await startRival('mercurius with jit', 'mercurius') },
      { path: '/', process: await startRival('Apollo Server', 'apollo') },
    ];
    const scriptFile = join(folder, 'load.lua');
    const cost = async (server: ProxyProcess, path: string, text: string): Promise<number> =>
      (await putScript(server, { ...load, path }, wrkScript(path, text, identity()), scriptFile)).cpuPerRequest;
    const contenders: Contender[] = [
      {
        name: ours.name,
        run: async () => [await cost(ours, ourPath, question), await cost(ours, ourPath, freshQuestion)],
      },
      ...rivals.map(({ path, process }) => ({
        name: process.name,
        run: async () => {
          const figure = await cost(process, path, question);
          return [figure, figure];
        },
      })),
    ];
    const answers = await Promise.all(
      [{ path: ourPath, process: ours }, ...rivals].map(({ path, process: { port } }) =>
        readPage(port, path, identity()),
      ),
    );
    for (const answer of answers) deepEqual(answer, answers[0]);
    // Warms up the compiler first, because its threads use CPU time of the same process.
    for (let round = 0; round < 2; round++) for (const contender of contenders) await contender.run(0);
    return {
      contenders,
      close: async () => {
        for (const { child } of [ours, ...rivals.map(({ process }) => process)]) child.kill();
        await family[Symbol.asyncDispose]();
        rmSync(folder, { recursive: true });
      },
    };
  },
};

/** Reads the page, which must be the same on all servers. */
async function readPage(port: number, path: string, identity: string): Promise<unknown> {
  const headers = { 'content-type': 'application/json', [identityHeader]: identity };
  const response = await fetch(`http://127.0.0.1:${port}${path}`, { method: 'POST', headers, body: question });
  return answerSchema.parse(await response.json()).data.messages;
}

/** Returns a wrk script that POSTs `text` and replaces `@` by a new number in every request. */
function wrkScript(path: string, text: string, identity: string): string {
  const headers = `{ Host = "127.0.0.1", ["Content-Type"] = "application/json", ["${identityHeader}"] = "${identity}" }`;
  const before = `local headers, text, at = ${headers}, [==[${text}]==], 0`;
  if (!text.includes('@')) {
    return `${before}\nlocal made\nfunction init(args) made = wrk.format("POST", "${path}", headers, text) end\nfunction request() return made end`;
  }
  return [
    before,
    'local from = os.time() * 1000000',
    'function request()',
    '  at = at + 1',
    `  return wrk.format("POST", "${path}", headers, (text:gsub("@", from + at)))`,
    'end',
  ].join('\n');
}
