import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { ada, clientFor, startScriptedNode } from '../cluster-client.fixture.ts';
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
  const call = () => client.call(ada, 'listGroups', { limit: 1 });
  const reachesMajority = async () => (await call()) && majority.some(({ asked }) => asked.length > 0);
  await until('a node of the majority is called', reachesMajority, 10_000);
  const before = alone.asked.length;
  for (let i = 0; i < 20; i++) await call();
  assert.equal(alone.asked.length, before);
});

/**
 * A directory of the nodes a, b and c. `aliveFor` returns the members that a node reports as alive; it throws if the
 * node is down. The others are `silent`, and it does not list those that are `unknown`.
 */
function directoryOf(t, aliveFor, silent = 'dead') {
  const names = ['a', 'b', 'c'];
  const urlOf = (name) => `http://127.0.0.1:${names.indexOf(name) + 1}`;
  const fetchMembers = async ({ url }) => {
    const alive = aliveFor(names.find((name) => urlOf(name) === url));
    const members = names.map((name) => ({ name, http: urlOf(name), state: alive.includes(name) ? 'alive' : silent }));
    return { members: members.filter(({ state }) => state !== 'unknown'), forgotten: [] };
  };
  const seeds = names.map(urlOf);
  const clock = new ManualClock();
  const directory = new NodeDirectory({ seeds, clock, random: new SeededRandom(1), fetchMembers });
  t.after(() => directory.stop());
  const refreshed = async () => {
    await directory.refresh();
    return names.filter((name) => directory.byName(name).health.memberState === 'alive').join('');
  };
  /** Returns the nodes that calls go to after `seconds` with one refresh each. */
  const chosenAfter = async (seconds) => {
    for (let i = 0; i < seconds; i++) {
      clock.advance(1_000);
      await directory.refresh();
      await setImmediate();
    }
    const calls = Array.from({ length: 60 }, (_, i) => (i % 2 === 0 ? {} : { affinity: `key-${i}` }));
    return [...new Set(calls.map((call) => directory.choose(new Set(), call).name))].sort().join('');
  };
  return { directory, refreshed, chosenAfter };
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

test('a node that had left is found if it is the first to return after all have stopped', async (t) => {
  let alive = 'bc';
  const { chosenAfter } = directoryOf(t, (name) => (alive.includes(name) ? alive : assert.fail('it is down')), 'left');
  assert.equal(await chosenAfter(1), 'bc');
  alive = 'a';
  assert.equal(await chosenAfter(2), 'a');
});

for (const silent of ['suspect', 'dead']) {
  for (const alone of 'abc') {
    const others = 'abc'.replace(alone, '');

    test(`calls leave the node ${alone} while it is cut off and finds the others ${silent}`, async (t) => {
      let isCut = false;
      const { chosenAfter } = directoryOf(t, (name) => (isCut ? (name === alone ? alone : others) : 'abc'), silent);
      assert.equal(await chosenAfter(1), 'abc');
      isCut = true;
      for (let second = 0; second < 10; second++) assert.equal(await chosenAfter(1), others);
      isCut = false;
      assert.equal(await chosenAfter(3), 'abc');
    });

    test(`calls leave the node ${alone} while only it finds the others ${silent}`, async (t) => {
      let isDeaf = true;
      const { chosenAfter } = directoryOf(t, (name) => (isDeaf && name === alone ? alone : 'abc'), silent);
      assert.equal(await chosenAfter(20), others);
      isDeaf = false;
      assert.equal(await chosenAfter(3), 'abc');
    });
  }
}

test('the last node gets the calls although it reaches no majority', async (t) => {
  const { chosenAfter } = directoryOf(t, (name) => (name === 'a' ? 'a' : assert.fail('it is down')));
  assert.equal(await chosenAfter(3), 'a');
});

test('a seed that is another address of a member is used only if the members cannot be', async (t) => {
  const seed = 'http://127.0.0.1:9';
  const members = [
    { name: 'a', http: 'http://127.0.0.1:1', state: 'alive', catchingUp: true },
    { name: 'b', http: 'http://127.0.0.1:2', state: 'alive' },
  ];
  const fetchMembers = async ({ url }) => ({ self: url === members[1].http ? 'b' : 'a', members, forgotten: [] });
  const random = new SeededRandom(1);
  const directory = new NodeDirectory({ seeds: [seed], clock: new ManualClock(), random, fetchMembers });
  t.after(() => directory.stop());
  await directory.refresh();
  const chosen = (...avoid) => [...new Set(Array.from({ length: 40 }, () => directory.choose(new Set(avoid)).url))];
  assert.deepEqual(chosen(), [members[1].http], 'the node behind the seed is catching up');
  assert.deepEqual(chosen(members[1].http), [members[0].http]);
  for (const name of 'ab') directory.byName(name).health.failed();
  assert.deepEqual(chosen(), [seed]);
});

for (const alone of 'abc') {
  const others = 'abc'.replace(alone, '');

  test(`calls leave the node ${alone} if it has never heard of the others`, async (t) => {
    const { directory, chosenAfter } = directoryOf(t, (name) => (name === alone ? alone : others), 'unknown');
    assert.equal(await chosenAfter(20), others);
    assert.deepEqual(directory.connectivity(), { reached: 2, known: 3 });
  });
}

for (const silent of ['suspect', 'dead', 'unknown']) {
  test(`a BFF reaches one node of three if only that responds, and the others are ${silent} to it`, async (t) => {
    let alive = 'abc';
    const aliveFor = (name) => (alive.includes(name) ? alive : assert.fail('it has another key'));
    const { directory, chosenAfter } = directoryOf(t, aliveFor, silent);
    await chosenAfter(10);
    assert.deepEqual(directory.connectivity(), { reached: 3, known: 3 });
    alive = 'a';
    await chosenAfter(2);
    assert.deepEqual(directory.connectivity(), { reached: 1, known: 3 });
  });
}
