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
  const pacer = new ReadPacer(clock);
  const responses = [];
  const refusals = [];
  const read = async (principal, bytes) => {
    await pacer.turnOf(principal);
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
  return { pacer, responses, refusals, read, begin, wait };
}

test('small responses cause no pause', async () => {
  const { pacer, read } = pacedReads();
  await read('export', mebibyte - 1);
  assert.equal(pacer.turnOf('export'), undefined);
});

test('large responses are sent one at a time, with a rest after each, and other principals do not wait', async () => {
  const { pacer, responses, read, begin, wait } = pacedReads();
  await read('export', 20 * mebibyte);
  for (let i = 0; i < 3; i++) begin('export', 20 * mebibyte);
  for (let sent = 1; sent <= 3; sent++) {
    await wait(300);
    responses.at(-1).emit('close');
    await wait(199);
    assert.equal(responses.length, sent);
    assert.equal(pacer.turnOf('shop'), undefined);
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
  const { pacer, responses, read, begin, wait } = pacedReads();
  await read('shop', mebibyte);
  for (let i = 0; i < 100; i++) begin('shop', 100);
  responses[0].emit('close');
  await wait(10);
  assert.equal(responses.length, 101);
  assert.equal(pacer.turnOf('shop'), undefined);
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
