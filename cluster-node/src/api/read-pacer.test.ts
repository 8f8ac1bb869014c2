import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { get } from 'node:http';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { vouched } from '@grapevine/test/fixtures/nodes/node-http.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';
import { ReadPacer } from './read-pacer.ts';

const mebibyte = 1024 * 1024;

function pacedReads() {
  const clock = new ManualClock();
  const views = { loadedBytes: 0 };
  const pacer = new ReadPacer(views, clock);
  const responses = [];
  const refusals = [];
  const read = async (principal, bytes) => {
    using _read = await pacer.begin(principal);
    const response = new EventEmitter();
    responses.push(response);
    pacer.sent(principal, response, bytes);
  };
  const wait = async (ms) => {
    await nextTurn();
    clock.advance(ms);
    for (let turn = 0; turn < 10; turn++) await nextTurn();
  };
  const begin = (principal, bytes) => void read(principal, bytes).catch(({ code }) => refusals.push(code));
  const load = (bytes, ms) => {
    views.loadedBytes += bytes;
    clock.advance(ms);
  };
  const step = async (principal, bytes, ms, interrupt = () => {}) => {
    using _read = await pacer.begin(principal);
    await interrupt();
    load(bytes, ms);
  };
  const isPaused = (principal) =>
    Promise.race([step(principal, 0, 0).then(() => false), nextTurn(true).then(nextTurn)]);
  return { pacer, responses, refusals, read, begin, wait, load, step, isPaused };
}

test('small responses cause no pause', async () => {
  const { isPaused, read } = pacedReads();
  await read('export', mebibyte - 1);
  assert.equal(await isPaused('export'), false);
});

test('large responses are sent one at a time, with a rest after each, and other principals do not wait', async () => {
  const { isPaused, responses, read, begin, wait } = pacedReads();
  await read('export', 20 * mebibyte);
  for (let i = 0; i < 3; i++) begin('export', 20 * mebibyte);
  for (let sent = 1; sent <= 3; sent++) {
    await wait(300);
    responses.at(-1).emit('close');
    await wait(199);
    assert.equal(responses.length, sent);
    assert.equal(await isPaused('shop'), false);
    await wait(1);
    assert.equal(responses.length, sent + 1);
  }
});

test('a response that is never taken ends its pause after seconds, and overdue reads wait for no further pause', async () => {
  const { responses, refusals, read, begin, wait } = pacedReads();
  await read('export', mebibyte);
  for (const bytes of [100, mebibyte, 100]) begin('export', bytes);
  await wait(2_000);
  await wait(10);
  assert.deepEqual([responses.length, refusals], [3, ['OVERLOADED']]);
});

test('after a pause, any number of small reads continue at once', async () => {
  const { isPaused, responses, read, begin, wait } = pacedReads();
  await read('shop', mebibyte);
  for (let i = 0; i < 100; i++) begin('shop', 100);
  responses[0].emit('close');
  await wait(10);
  assert.equal(responses.length, 101);
  assert.equal(await isPaused('shop'), false);
});

test('after a large step, the principal rests for twice as long as the step took, and for at most 2 s', async () => {
  for (const [stepMs, restMs] of [
    [10, 20],
    [700, 1_400],
    [60_000, 2_000],
  ]) {
    const { step, isPaused, wait } = pacedReads();
    await step('export', mebibyte, stepMs);
    await wait(restMs - 1);
    assert.deepEqual([await isPaused('export'), await isPaused('shop')], [true, false]);
    await wait(1);
    assert.equal(await isPaused('export'), false);
  }
});

test('a read causes no pause if it loads little, or if it has waited while others loaded much', async () => {
  const { step, isPaused } = pacedReads();
  await step('shop', mebibyte - 1, 500);
  assert.equal(await isPaused('shop'), false);
  await step('shop', mebibyte, 500, nextTurn);
  assert.equal(await isPaused('shop'), false);
});

test('reads that arrive at the same moment take their steps one after another', async () => {
  const { step, isPaused, wait } = pacedReads();
  const done = [];
  for (const [principal, bytes] of [
    ['shop', 1],
    ['export', mebibyte],
    ['export', mebibyte],
  ]) {
    void step(principal, bytes, 100).then(() => done.push(principal));
  }
  await wait(0);
  assert.deepEqual([done, await isPaused('shop')], [['shop', 'export'], false]);
});

test('reads with many parts take turns for large parts, and do small parts together after a pause', async () => {
  const { pacer, load, wait } = pacedReads();
  const parts = [];
  const read = async (name, sizes) => {
    using paced = await pacer.begin('shop');
    for (const bytes of sizes) {
      await paced.nextStep();
      load(bytes, bytes === 0 ? 0 : 100);
      parts.push(name);
    }
  };
  void read('large', Array(3).fill(mebibyte));
  void read('small', Array(100).fill(0));
  const doneBy = (name) => parts.filter((one) => one === name).length;
  await wait(0);
  assert.equal(doneBy('large'), 1);
  await wait(200);
  assert.deepEqual([doneBy('large'), doneBy('small')], [2, 100]);
});

test('the reads that leave a pause together share the time for which they may keep the node', async () => {
  const { pacer, load, step, wait } = pacedReads();
  await step('shop', mebibyte, 100);
  let parts = 0;
  const read = async () => {
    using paced = await pacer.begin('shop');
    for (let i = 0; i < 100; i++) {
      await paced.nextStep();
      load(0, 1);
      parts++;
    }
  };
  for (let i = 0; i < 32; i++) void read();
  await wait(200);
  // After 25 parts of a millisecond, each read does one part per turn of the event loop.
  assert.ok(parts > 25 && parts <= 25 + 32 * 10, `${parts} parts`);
});

test('the work of other callers at the end of a pause does not use up the time of the reads that have waited', async () => {
  const { pacer, load, step, wait } = pacedReads();
  await step('shop', mebibyte, 100);
  let parts = 0;
  const read = async () => {
    using paced = await pacer.begin('shop');
    for (; parts < 100; parts++) await paced.nextStep();
  };
  void read();
  await nextTurn();
  setImmediate(load, 0, 30);
  // The pause ends.
  load(0, 200);
  await wait(0);
  assert.equal(parts, 100);
});

test('a pause lasts until both the step and the response have had their rest', async () => {
  for (const [stepMs, restMs] of [
    [1, 10],
    [100, 200],
  ]) {
    const { pacer, step, isPaused, wait } = pacedReads();
    await step('export', mebibyte, stepMs);
    const response = new EventEmitter();
    pacer.sent('export', response, mebibyte);
    response.emit('close');
    await wait(restMs - 1);
    assert.equal(await isPaused('export'), true);
    await wait(1);
    assert.equal(await isPaused('export'), false);
  }
});

test('concurrent counts of large messages leave the node time between them, although their responses are small', async (t) => {
  await using node = await TestNode.start();
  // The cache holds only a part of these messages.
  for (let i = 0; i < 60; i++) await node.publish({ messages: [{ topic: 'a', body: 'x'.repeat(200_000) }] });
  const { views } = node.service;
  const newestSince = views.newestSince.bind(views);
  let counts = [];
  t.mock.method(views, 'newestSince', function* (...args) {
    const beganMs = performance.now();
    yield* newestSince(...args);
    counts.push({ beganMs, endedMs: performance.now() });
  });
  // With a principal for each kind, no read waits for a second pause, for which a slow machine would refuse it.
  const as = (principal) => vouched(['messages:read'], principal);
  const count = () => node.get('/v1/topics/a/unread', as('count'));
  const overview = () => node.post('/v1/overview', { topics: ['a'], positions: [] }, as('overview'));
  for (const read of [count, overview]) {
    counts = [];
    for (const { status, text } of await Promise.all([read(), read()])) assert.equal(status, 200, text);
    const [first, second] = counts;
    assert.ok(second.beganMs - first.endedMs >= Math.min(first.endedMs - first.beganMs, 1_000), read.name);
  }
});

test('a node does not begin the next read of a principal while a large page is on its way', async (t) => {
  await using node = await TestNode.start();
  // As JSON, the page has 24 MB, which is more than the buffers of a connection hold.
  for (let i = 0; i < 20; i++) await node.publish({ messages: [{ topic: 'a', body: '\u0001'.repeat(200_000) }] });
  const startedMs = performance.now();
  const unread = get(`${node.url}/v1/topics/a/messages`, { headers: vouched(), agent: false });
  t.after(() => unread.destroy());
  const [response] = await once(unread, 'response');
  response.on('error', () => {});
  assert.equal((await node.get('/v1/topics/b/messages')).status, 200);
  assert.ok(performance.now() - startedMs >= 2_000);
  unread.destroy();
});

test('a node does not begin a read whose caller has left during a pause', async (t) => {
  await using node = await TestNode.start();
  for (let i = 0; i < 20; i++) await node.publish({ messages: [{ topic: 'a', body: '\u0001'.repeat(200_000) }] });
  const send = (topic) =>
    get(`${node.url}/v1/topics/${topic}/messages`, { headers: vouched(), agent: false }).on('error', () => {});
  const { mock: pages } = t.mock.method(node.service.views, 'page');
  const unread = send('a');
  t.after(() => unread.destroy());
  const [response] = await once(unread, 'response');
  response.on('error', () => {});
  const abandoned = send('b');
  await once(abandoned, 'finish');
  await node.get('/v1/topics', vouched(['messages:read'], 'other'));
  abandoned.destroy();
  await node.get('/v1/topics/c/messages');
  assert.deepEqual(
    pages.calls.map(({ arguments: [{ topic }] }) => topic),
    ['a', 'c'],
  );
});
