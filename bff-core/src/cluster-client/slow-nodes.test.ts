import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { defaultLingerMs } from '@grapevine/shared/config/bff-schema.ts';
import { busyHeader } from '@grapevine/shared/contracts/headers.ts';
import { problemHeaders, problemOf } from '@grapevine/shared/contracts/problem.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { timeBreakersBy } from '@grapevine/test/fixtures/library-timers.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { ada, clientFor, startScriptedNode } from './cluster-client.fixture.ts';

const published = JSON.stringify({
  results: [
    {
      id: '0'.repeat(64),
      origin: '0'.repeat(32),
      seq: 0,
      hlc: '0'.repeat(16),
      heldBy: 1,
      duplicate: false,
      idMayChange: false,
    },
  ],
  token: 'AQAA',
});

/**
 * Three nodes. A publish takes `writeMs` of its node on the client's clock, and every list of groups fails. So do
 * three in five publishes at `failing.node`, and `frozen.node` responds to none. `busy.node` says that it is busy.
 * `publish` returns the node.
 */
async function start(t) {
  const clock = new ManualClock();
  timeBreakersBy(clock, t);
  const writeMs = [0, 0, 0];
  const failing = { node: -1, publishes: 0 };
  const frozen = { node: -1, responses: [] };
  const busy = { node: -1 };
  let last = -1;
  const handler = (index) => (request, response) => {
    if (index === frozen.node) return void frozen.responses.push(response);
    if (request.method === 'GET' || (index === failing.node && failing.publishes++ % 5 < 3)) {
      const error = new GrapevineError('INTERNAL', 'A fault that a caller can cause.');
      return void response.writeHead(500, problemHeaders(error)).end(JSON.stringify(problemOf(error)));
    }
    last = index;
    clock.advance(writeMs[index]);
    response.writeHead(201, index === busy.node ? { [busyHeader]: 'true' } : {}).end(published);
  };
  const nodes = await Promise.all(writeMs.map((_, index) => startScriptedNode(handler(index), [], () => nodes[0].url)));
  for (const node of nodes) {
    node.others.push(nodes[1].url, nodes[2].url);
    t.after(() => node[Symbol.asyncDispose]());
  }
  const client = clientFor([nodes[0].url], 10_000, undefined, clock);
  t.after(() => client.stop());
  const publish = async (options = { idempotencyKey: 'k' }) => {
    await client.publish(ada, { messages: [{ topic: 'news', body: 'x', ...options }] });
    return last;
  };
  const publishTimes = async (count) => {
    const used = [];
    while (used.length < count) used.push(await publish());
    return used;
  };
  return { client, clock, nodes, writeMs, failing, frozen, busy, publish, publishTimes };
}

test('publishes leave a slow preferred node, try it rarely, and return when it is quick again', async (t) => {
  const { clock, writeMs, publish, publishTimes } = await start(t);
  const preferred = await publish();
  writeMs[preferred] = 1_500;
  const used = await publishTimes(6);
  const next = used.at(-1);
  assert.notEqual(next, preferred);
  assert.deepEqual(used, [preferred, preferred, preferred, next, next, next]);
  clock.advance(30_000);
  assert.deepEqual(await publishTimes(3), [preferred, next, next]);
  writeMs[preferred] = 0;
  clock.advance(59_000);
  assert.equal(await publish(), next);
  clock.advance(1_000);
  assert.deepEqual(await publishTimes(2), [preferred, preferred]);
});

test('single slow publishes move nothing', async (t) => {
  const { writeMs, publish } = await start(t);
  const preferred = await publish();
  for (const ms of [4_000, 0, 4_000, 0, 4_000, 0]) {
    writeMs[preferred] = ms;
    assert.equal(await publish(), preferred);
  }
});

test('if all nodes are slow, publishes stay with the preferred one', async (t) => {
  const { writeMs, publish, publishTimes } = await start(t);
  const preferred = await publish();
  writeMs.fill(1_500);
  await publishTimes(9);
  assert.deepEqual(new Set(await publishTimes(10)), new Set([preferred]));
});

test('a read that fails at a healthy node does not move the publishes of others', async (t) => {
  const { client, nodes, publish } = await start(t);
  const preferred = await publish();
  await assert.rejects(client.callAt(ada, `node-${preferred}`, 'listGroups', { limit: 1 }), { code: 'INTERNAL' });
  assert.ok(nodes[preferred].asked.length > 1);
  assert.equal(await publish(), preferred);
});

test('a node that fails three publishes in five is left out, until that is forgotten', async (t) => {
  const { client, clock, failing, publish } = await start(t);
  const failuresIn = async (count) => {
    let failures = 0;
    for (let sent = 0; sent < count; sent++, clock.advance(150)) {
      await client.publish(ada, { messages: [{ topic: 'news', body: 'x' }] }).catch(() => failures++);
    }
    return failures;
  };
  failing.node = await publish();
  // Its calls for the membership succeed in between.
  assert.ok([3, 4].includes(await failuresIn(150)));
  clock.advance(25_000);
  assert.ok((await failuresIn(60)) > 0);
});

test('publishes stay at a node that is slow because it is busy, and leave it if it stays slow', async (t) => {
  const { writeMs, busy, publish, publishTimes } = await start(t);
  const preferred = await publish();
  writeMs[preferred] = 1_500;
  busy.node = preferred;
  assert.deepEqual(new Set(await publishTimes(10)), new Set([preferred]));
  busy.node = -1;
  assert.notEqual((await publishTimes(7)).at(-1), preferred);
});

for (const isBusy of [true, false]) {
  test(`a publish that times out ${isBusy ? 'does not leave a busy node' : 'leaves an idle node'}`, async (t) => {
    const { client, clock, busy, frozen, publish } = await start(t);
    const preferred = await publish();
    clock.advance(1_000);
    frozen.node = preferred;
    const late = publish().catch(({ code }) => code);
    await until(() => frozen.responses.length === 1);
    frozen.node = -1;
    busy.node = isBusy ? preferred : -1;
    clock.advance(4_000);
    await client.publish(ada, { messages: [{ topic: 'news', body: 'x' }] });
    clock.advance(1_000);
    await nextTurn();
    // Ends the lingering at a node that has a batch in progress.
    clock.advance(defaultLingerMs);
    if (isBusy) assert.deepEqual([await late, await publish({})], ['UPSTREAM_TIMEOUT', preferred]);
    else assert.ok([0, 1, 2].filter((node) => node !== preferred).includes(await late));
    frozen.responses[0].destroy();
  });
}

test('a publish that waits for copies does not move the others', async (t) => {
  const { client, clock, frozen, publish } = await start(t);
  const preferred = await publish();
  frozen.node = preferred;
  const waiting = client.publish(ada, { messages: [{ topic: 'news', body: 'x' }], acks: 64 });
  await until(() => frozen.responses.length === 1);
  frozen.node = -1;
  clock.advance(900);
  assert.equal(await publish({}), preferred);
  frozen.responses[0].writeHead(202).end(published);
  await waiting;
});

test('one broken connection does not keep publishes with keys from the node that other BFFs use', async (t) => {
  const { clock, frozen, publish } = await start(t);
  const preferred = await publish();
  frozen.node = preferred;
  const batch = Array.from({ length: 20 }, () => publish({}));
  await until(() => frozen.responses.length === 1);
  frozen.node = -1;
  frozen.responses[0].destroy();
  await Promise.allSettled(batch);
  clock.advance(1_000);
  assert.equal(await publish(), preferred);
});
