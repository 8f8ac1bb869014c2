import assert from 'node:assert/strict';
import type { Message } from '@grapevine/shared/contracts/messages/message.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { ProxyNetwork } from '../../../../cli/src/load/target/proxy-network.ts';
import { freeBasePort } from '../../../fixtures/free-base-port.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { grapevine } from '../../command.ts';
import { readSettled } from '../../node-api.ts';
import { NodeFamily, type NodeProcess } from '../../node-process.ts';
import { type Acknowledged, ChaosClient } from './client.ts';
import { Faults } from './faults.ts';

const nodeCount = 5;
const clientCount = 4;
const topic = 'chaos';
/** Deadline for equal roots after the faults, on a busy machine, in milliseconds. */
const convergenceMs = 120_000;

export interface ChaosOptions {
  readonly seed: number;
  /** Duration of the faults. */
  readonly seconds: number;
  /** Called with a description of each event. */
  readonly print: (line: string) => void;
}

/**
 * Runs real nodes while several clients publish with `acks=2`. Nodes are killed and stopped in turn, one loses its data
 * directory, and the network loses, delays, duplicates, reorders and cuts off datagrams. Afterwards every acknowledged
 * message must be on every node, once and in order. The seed determines the faults; their exact timing depends on the
 * machine.
 */
export async function runChaos({ seed, seconds, print }: ChaosOptions): Promise<void> {
  const startedMs = performance.now();
  const note = (what: string): void =>
    print(`${((performance.now() - startedMs) / 1_000).toFixed(2).padStart(6)} s  ${what}`);
  print(`seed ${seed}, ${seconds} s`);
  await using resources = new AsyncDisposableStack();
  const { path: dataDir } = resources.use(await temporaryFolder());
  const basePort = await freeBasePort(nodeCount);
  const random = new SeededRandom(seed);
  const network = resources.use(
    await ProxyNetwork.open({
      nodes: nodeCount,
      udpPort: (number) => basePort + 100 + number,
      httpPort: (number) => basePort + number,
      random: new SeededRandom(random.below(2 ** 32)),
    }),
  );
  const family = resources.use(await NodeFamily.create({ dataDir, basePort, hostOf: ProxyNetwork.hostOf }));
  const numbers = Array.from({ length: nodeCount }, (_, i) => i + 1);
  const nodes: (NodeProcess | undefined)[] = [undefined];
  for (const node of await Promise.all(numbers.map((number) => family.start(number)))) nodes.push(node);
  note('all nodes are ready');

  const apis = nodes.flatMap((node) => node?.api ?? []);
  const clients = Array.from(
    { length: clientCount },
    (_, i) => new ChaosClient(`client ${i + 1}`, topic, apis, new SeededRandom(random.below(2 ** 32))),
  );
  const faults = new Faults({ family, nodes, network, random: new SeededRandom(random.below(2 ** 32)), note });
  const over = new AbortController();
  const working = clients.map((client) => client.run(over.signal));
  await faults.run(AbortSignal.timeout(seconds * 1_000));
  over.abort();
  await Promise.all(working);

  const acknowledged = clients.flatMap((client) => client.acknowledged);
  const failures = clients.reduce((sum, client) => sum + client.failures, 0);
  note(`${acknowledged.length} messages acknowledged, ${failures} attempts failed`);
  note(`${JSON.stringify(faults.counts)}; datagrams ${JSON.stringify(network.counts)}`);
  await requireAlive(family, nodes);
  const topics = await readSettled(apis, (api) => api.topic(topic), convergenceMs);
  note('all roots are equal');
  for (const [i, shown] of topics.entries()) checkMessages(apis[i]?.name, shown, acknowledged);
  const [first, ...others] = topics.map((shown) => shown.map(({ id }) => id));
  for (const [i, ids] of others.entries())
    assert.deepEqual(ids, first, `${apis[i + 1]?.name} shows the topic differently`);
  for (const client of clients) checkOrder(client.acknowledged);
  await checkFolders(family, nodes);
  note('every node has all acknowledged messages, once and in order, and every data directory is sound');
}

/** Throws if a node has ended unexpectedly. */
async function requireAlive(family: NodeFamily, nodes: readonly (NodeProcess | undefined)[]): Promise<void> {
  for (const [number, node] of nodes.entries()) {
    if (node?.hasEnded !== true) continue;
    throw new Error(`${node.api.name} ended unexpectedly: ${(await family.lastLogLines(number, 5)).join('\n')}`);
  }
}

/** Checks that a node returns every acknowledged message, each once and those of an origin in order. */
function checkMessages(node = '', shown: readonly Message[], acknowledged: readonly Acknowledged[]): void {
  const bodies = shown.map(({ body }) => body);
  assert.deepEqual(twice(bodies), [], `${node} shows messages twice`);
  const present = new Set(bodies);
  const lost = acknowledged.filter(({ body }) => !present.has(body));
  assert.deepEqual(lost, [], `${node} lost acknowledged messages`);
  const sequences = new Map<string, number>();
  for (const { origin, seq } of shown) {
    assert.ok(seq > (sequences.get(origin) ?? -1), `${node} shows ${seq} of ${origin} out of order`);
    sequences.set(origin, seq);
  }
}

function twice(bodies: readonly string[]): string[] {
  const seen = new Set<string>();
  return bodies.filter((body) => seen.size === seen.add(body).size);
}

/**
 * Checks the order of a client's messages: it publishes one after another, so those at one node are in that order in
 * its log.
 */
function checkOrder(acknowledged: readonly Acknowledged[]): void {
  const newest = new Map<string, Acknowledged>();
  for (const message of acknowledged) {
    const before = newest.get(message.origin);
    assert.ok(before === undefined || before.seq < message.seq, `${message.body} is before ${before?.body}`);
    newest.set(message.origin, message);
  }
}

/**
 * Stops the nodes gracefully, and checks that they logged no defects and that their directories are sound and equal.
 */
async function checkFolders(family: NodeFamily, nodes: readonly (NodeProcess | undefined)[]): Promise<void> {
  const heads: string[] = [];
  for (const [number, node] of nodes.entries()) {
    if (node === undefined) continue;
    assert.equal(await node.end('SIGTERM'), 0, node.api.name);
    assert.deepEqual(await family.fatalLogLines(number), [], node.api.name);
    const { ending, stdout, stderr } = await grapevine('fsck', '--json', family.folder(number));
    assert.equal(ending, 0, `${node.api.name}: ${stdout}${stderr}`);
    const { origins, problems } = JSON.parse(stdout);
    assert.deepEqual(problems, [], node.api.name);
    heads.push(
      JSON.stringify(origins.map(({ origin, size, root }: Record<string, unknown>) => ({ origin, size, root }))),
    );
  }
  assert.equal(new Set(heads).size, 1, 'the directories hold different logs');
}
