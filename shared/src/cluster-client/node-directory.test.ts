import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '@grapevine/test/fixtures/until.ts';
import { ManualClock } from '../clock.ts';
import { SeededRandom } from '../random.ts';
import { ada, clientFor, startScriptedNode } from './cluster-client.fixture.ts';
import { NodeDirectory } from './node-directory.ts';

test('calls go to the majority if the node that was asked first is cut off from it', async (t) => {
  const respond = (_request, response) => response.end('{"groups":[],"next":null}');
  const nodes = await Promise.all([1, 2, 3].map(() => startScriptedNode(respond)));
  const [alone, ...majority] = nodes;
  for (const node of nodes) {
    t.after(() => node[Symbol.asyncDispose]());
    node.others.push(...nodes.filter((other) => other !== node).map(({ url }) => url));
    for (const { url } of node === alone ? majority : [alone]) node.dead.add(url);
  }
  const client = clientFor([alone.url]);
  t.after(() => client.stop());
  const call = () => client.queues.list(ada, { limit: 1 });
  const reachesMajority = async () => (await call()) && majority.some(({ asked }) => asked.length > 0);
  await until('a node of the majority is called', reachesMajority, 10_000);
  const before = alone.asked.length;
  for (let i = 0; i < 20; i++) await call();
  assert.equal(alone.asked.length, before);
});

/** A directory of the nodes a, b and c. `aliveFor` returns the members that a node reports as alive; it throws if the node is down. */
function directoryOf(t, aliveFor) {
  const names = ['a', 'b', 'c'];
  const urlOf = (name) => `http://127.0.0.1:${names.indexOf(name) + 1}`;
  const fetchMembers = async ({ url }) => {
    const alive = aliveFor(names.find((name) => urlOf(name) === url));
    const members = names.map((name) => ({ name, http: urlOf(name), state: alive.includes(name) ? 'alive' : 'dead' }));
    return { members, forgotten: [] };
  };
  const seeds = names.map(urlOf);
  const directory = new NodeDirectory({ seeds, clock: new ManualClock(), random: new SeededRandom(1), fetchMembers });
  t.after(() => directory.stop());
  const refreshed = async () => {
    await directory.refresh();
    return names.filter((name) => directory.byName(name).state === 'alive').join('');
  };
  return { refreshed };
}

test('a node that receives nothing from the others cannot make them seem dead', async (t) => {
  let isDeaf = false;
  const { refreshed } = directoryOf(t, (name) => (isDeaf && name === 'a' ? 'a' : 'abc'));
  await refreshed();
  isDeaf = true;
  for (let i = 0; i < 20; i++) assert.equal(await refreshed(), 'abc');
});

test('the last node is believed if the others do not respond', async (t) => {
  let alive = 'abc';
  const { refreshed } = directoryOf(t, (name) => (alive.includes(name) ? alive : assert.fail('it is down')));
  await refreshed();
  alive = 'a';
  assert.equal(await refreshed(), 'a');
});
