import assert from 'node:assert/strict';
import { once } from 'node:events';
import { get, IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import test from 'node:test';
import { parseEventStream } from '@grapevine/bff-core/cluster-client/streams/event-stream.ts';
import { type ChangesEvent, changesEventSchema } from '@grapevine/shared/contracts/node-api.ts';
import { decodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { ManualClock, systemClock } from '@grapevine/shared/ports/clock.ts';
import { codeOf, vouched } from '@grapevine/test/fixtures/nodes/node-http.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { ChangeHub } from './change-hub.ts';

async function follow(node: TestNode): Promise<{ next(): Promise<ChangesEvent>; leave(): void }> {
  const request = get(`${node.url}/v1/changes`, { headers: vouched(['messages:read']), agent: false });
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  const events = parseEventStream(response);
  return {
    async next() {
      const { value } = await events.next();
      assert.ok(value !== undefined, 'the stream ended');
      assert.equal(value.event, 'changes');
      return changesEventSchema.parse(JSON.parse(value.data));
    },
    leave: () => request.destroy(),
  };
}

async function followersOf(node: TestNode): Promise<number> {
  const { text } = await node.send('/metrics', {});
  return Number(/^grapevine_node_change_followers\{.*\} (\d+)$/m.exec(text)?.[1]);
}

test('starts with the current state, then sends each changed topic with its new digest', async () => {
  await using node = await TestNode.start();
  const before = await node.publish({ messages: [{ topic: 'old', body: '1' }] });
  const follower = await follow(node);
  assert.deepEqual(await follower.next(), { token: before.token, topics: [] });
  const { token } = await node.publish({ messages: [{ topic: 'new', body: '2' }] });
  const change = await follower.next();
  assert.equal(change.token, token);
  const [topic] = change.topics;
  assert.deepEqual(change.topics.length, 1);
  assert.equal(topic?.name, 'new');
  assert.equal(topic?.digest, node.service.views.topic('new')?.digest);
  follower.leave();
  await until(async () => (await followersOf(node)) === 0);
});

test('combines quick changes into a few events, the last of which covers all', async () => {
  await using node = await TestNode.start();
  const follower = await follow(node);
  await follower.next();
  const answers = await Promise.all(
    Array.from({ length: 50 }, (_, i) => node.publish({ messages: [{ topic: `t${i % 3}`, body: String(i) }] })),
  );
  const latest = new Map<string, string>();
  const final = decodeToken(
    answers
      .map(({ token }) => token)
      .sort()
      .at(-1) ?? '',
  );
  let size = 0;
  while (size < (final.get(node.service.origin) ?? 0)) {
    const { token, topics } = await follower.next();
    size = decodeToken(token).get(node.service.origin) ?? 0;
    for (const { name, digest } of topics) latest.set(name, digest);
  }
  for (const name of ['t0', 't1', 't2']) assert.equal(latest.get(name), node.service.views.topic(name)?.digest);
  follower.leave();
});

test('the token of an event covers no change that a later event reports', async (t) => {
  await using node = await TestNode.start();
  const { views, origin } = node.service;
  const clock = new ManualClock();
  const hub = new ChangeHub(views, clock, () => false);
  t.after(() => hub.close());
  const response = new ServerResponse(new IncomingMessage(new Socket()));
  const writes = t.mock.method(response, 'write').mock;
  hub.open(response);
  // Two transactions are under way, and become visible together.
  node.database.hold();
  const logs = ['a', 'b'].map((name) => new OriginLog(name).segment([{ topic: name }]));
  const first = node.take(logs[0]);
  await until(() => node.database.waiting);
  const second = node.take(logs[1]);
  await new Promise(setImmediate);
  node.database.release();
  await Promise.all([first, second]);
  clock.advance(5);
  const events = writes.calls.map(({ arguments: [text] }) => JSON.parse(/^data: (.*)$/m.exec(text)[1]));
  let reported = 0;
  for (const { token, topics } of events) {
    reported += topics.length;
    assert.equal([...decodeToken(token).keys()].filter((one) => one !== origin).length, reported);
  }
  assert.equal(reported, 2);
});

test('an event is not complete after an erasure, or while reads may be held back', async (t) => {
  await using node = await TestNode.start();
  const follower = await follow(node);
  await follower.next();
  const publish = () => node.publish({ messages: [{ topic: 't', body: '1' }] });
  const isNextComplete = async () => (await Promise.all([follower.next(), publish()]))[0].isComplete;
  const { results } = await publish();
  assert.equal((await follower.next()).isComplete, true);
  await node.service.erase('operator', [results[0].id], { acks: 1, timeoutMs: 0 });
  assert.equal((await follower.next()).isComplete, false);
  assert.equal(await isNextComplete(), true);
  const { mock } = t.mock.method(node.service.eligibility.comparison, 'reviewReadHold', () => true);
  assert.equal(await isNextComplete(), false);
  mock.mockImplementation(() => assert.fail('the database is closed'));
  assert.equal(await isNextComplete(), false);
  mock.restore();
  assert.equal(await isNextComplete(), true);
  follower.leave();
});

test('reports a change at once, and those that follow closely a moment later', async (t) => {
  await using node = await TestNode.start();
  const clock = new ManualClock();
  const hub = new ChangeHub(node.service.views, clock, () => false);
  t.after(() => hub.close());
  const response = new ServerResponse(new IncomingMessage(new Socket()));
  const events = t.mock.method(response, 'write').mock;
  hub.open(response);
  const publish = (): Promise<unknown> => node.publish({ messages: [{ topic: 't', body: '1' }] });
  assert.equal(events.callCount(), 1, 'the current state');
  await publish();
  assert.equal(events.callCount(), 2);
  await publish();
  await publish();
  assert.equal(events.callCount(), 2);
  clock.advance(5);
  assert.equal(events.callCount(), 3);
});

test('requires the read scope, and has no parameters', async () => {
  await using node = await TestNode.start();
  const refused = await node.get('/v1/changes', vouched(['messages:write']));
  assert.deepEqual([refused.status, codeOf(refused)], [403, 'FORBIDDEN']);
  const odd = await node.get('/v1/changes?since=x');
  assert.deepEqual([odd.status, codeOf(odd)], [400, 'INVALID_ARGUMENT']);
  assert.equal((await node.send('/v1/changes', { method: 'HEAD', headers: vouched() })).status, 200);
});

test('ends its streams when the node stops, so that followers continue at other nodes', async () => {
  const node = await TestNode.start();
  const follower = await follow(node);
  await follower.next();
  await node.stop();
  await assert.rejects(follower.next(), /the stream ended/);
});

test('limits the number of followers, and frees the places of disconnected ones', async (t) => {
  await using node = await TestNode.start();
  const hub = new ChangeHub(node.service.views, systemClock, () => false);
  t.after(() => hub.close());
  const unconnected = (): ServerResponse => new ServerResponse(new IncomingMessage(new Socket()));
  const responses = Array.from({ length: 256 }, unconnected);
  for (const response of responses) hub.open(response);
  assert.throws(
    () => hub.open(unconnected()),
    (error) => error instanceof GrapevineError && error.code === 'OVERLOADED' && error.retryAfterSeconds === 1,
  );
  responses[0]?.destroy();
  await until(() => hub.size === 255);
  hub.open(unconnected());
});

test('disconnects a follower that does not read, instead of buffering', async (t) => {
  await using node = await TestNode.start();
  const hub = new ChangeHub(node.service.views, systemClock, () => false);
  t.after(() => hub.close());
  const stuck = new ServerResponse(new IncomingMessage(new Socket()));
  hub.open(stuck);
  stuck.write('x'.repeat(2 * 1024 * 1024));
  const closed = once(stuck, 'close');
  await node.publish({ messages: [{ topic: 't', body: '1' }] });
  await closed;
  assert.equal(hub.size, 0);
});

test('writes nothing to a follower whose response has ended but is not sent yet', async (t) => {
  await using node = await TestNode.start();
  const hub = new ChangeHub(node.service.views, systemClock, () => false);
  t.after(() => hub.close());
  const response = new ServerResponse(new IncomingMessage(new Socket()));
  hub.open(response);
  response.end();
  const writes = t.mock.method(response, 'write', () => true).mock;
  await node.publish({ messages: [{ topic: 't', body: '1' }] });
  assert.equal(writes.callCount(), 0);
});
