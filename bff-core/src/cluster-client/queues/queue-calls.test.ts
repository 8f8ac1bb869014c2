import assert from 'node:assert/strict';
import { createServer, request as httpRequest } from 'node:http';
import { json } from 'node:stream/consumers';
import { describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { forwardHeader, partialFailureHeader } from '@grapevine/shared/contracts/headers.ts';
import { errorHeaders } from '@grapevine/shared/contracts/problem.ts';
import { leaseCallHeader } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { listen } from '@grapevine/shared/http/listen.ts';
import { sendProblem } from '@grapevine/shared/http/problem-handler.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { ada, clientFor, clientInMemory, startScriptedNode } from '../cluster-client.fixture.ts';

test('workers that wait for jobs delay neither each other nor a settlement, and share their checks of the node', async (t) => {
  const workers = 200;
  const waiting = [];
  await using node = await startScriptedNode((request, response) => {
    if (request.url.endsWith('/lease')) waiting.push(response);
    else response.end('{"results":["settled"]}');
  });
  const client = clientFor([node.url]);
  t.after(() => client.stop());
  const leases = Promise.allSettled(
    Array.from({ length: workers }, () => client.call(ada, 'lease', { group: 'jobs', waitMs: 30_000 })),
  );
  await until('all workers wait at the node', () => waiting.length === workers);

  const settlements = [{ outcome: 'done', receipt: `${'0'.repeat(32)}.1.1.1.1` }];
  assert.deepEqual(await client.call(ada, 'settle', { group: 'jobs', settlements }), { results: ['settled'] });

  const checks = () => node.asked.filter((path) => path === '/healthz').length;
  await until('the node was checked twice', () => checks() >= 4);
  for (const response of waiting) response.end('{"jobs":[]}');
  assert.deepEqual(await leases, Array(workers).fill({ status: 'fulfilled', value: { jobs: [] } }));
  assert.ok(checks() < workers / 4, `${checks()} checks`);
});

test('a worker continues at the new owner when the one that it knows has lost its majority', async (t) => {
  const notOwner = new GrapevineError('NOT_OWNER', 'Another node.', { extensions: { owner: 'node-0' } });
  const script = [notOwner, undefined, new GrapevineError('NO_QUORUM', 'Cut off.'), undefined];
  await using node = await startScriptedNode((request, response) => {
    const error = request.url.endsWith('/lease') ? script.shift() : undefined;
    if (error === undefined) response.end('{"jobs":[]}');
    else sendProblem(request, response, error);
  });
  const client = clientFor([node.url]);
  t.after(() => client.stop());
  for (let i = 0; i < 2; i++) assert.deepEqual(await client.call(ada, 'lease', { group: 'jobs' }), { jobs: [] });
  assert.deepEqual(script, []);
});

test('calls go through another node while their owner cannot be reached, and directly afterwards', async (t) => {
  let isCut = true;
  await using owner = await startScriptedNode(
    (_request, response) => response.end('{"results":["late"]}'),
    [],
    () => node.url,
  );
  const cutOff = createServer((request, response) => {
    if (isCut) request.socket.destroy();
    else
      request.pipe(
        httpRequest(owner.url + request.url, { method: request.method, agent: false }, (got) => got.pipe(response)),
      );
  });
  const link = await listen(cutOff, { name: 'link', host: '127.0.0.1', port: 0, portFlag: '-', drainMs: 0 });
  t.after(() => link.stop());
  owner.others.push(link.url);
  const notOwner = new GrapevineError('NOT_OWNER', 'Another node.', { extensions: { owner: 'node-1' } });
  await using node = await startScriptedNode(
    (request, response) => {
      if (request.headers[forwardHeader] === 'node-1') response.end('{"results":["settled"]}');
      else sendProblem(request, response, notOwner);
    },
    [link.url],
  );
  const client = clientFor([node.url]);
  t.after(() => client.stop());
  const settlements = [{ outcome: 'done', receipt: `${'0'.repeat(32)}.1.1.1.1` }];
  const settle = async () => (await client.call(ada, 'settle', { group: 'jobs', settlements })).results[0];
  assert.equal(await settle(), 'settled');
  isCut = false;
  await until('the owner is called directly', async () => (await settle()) === 'late');
});

test('two nodes that name each other as the owner are not called in a tight loop', async (t) => {
  const naming = (owner) => (request, response) =>
    sendProblem(request, response, new GrapevineError('NOT_OWNER', 'Another node.', { extensions: { owner } }));
  await using other = await startScriptedNode(naming('node-0'), [], () => node.url);
  await using node = await startScriptedNode(naming('node-1'), [other.url]);
  other.others.push(other.url);
  const client = clientFor([node.url], 1_500);
  t.after(() => client.stop());
  await assert.rejects(client.call(ada, 'lease', { group: 'jobs' }), ({ status }) => status >= 500);
  const leases = [...node.asked, ...other.asked].filter((path) => path.endsWith('/lease')).length;
  assert.ok(leases < 20, `${leases} requests`);
});

test('the owner learns which attempt to lease jobs got no response', async (t) => {
  const [calls, abandoned] = [[], []];
  await using node = await startScriptedNode(async (request, response) => {
    if (request.url.endsWith('/abandon')) abandoned.push(...(await json(request)).calls);
    if (request.url.endsWith('/lease') && calls.push(request.headers[leaseCallHeader]) === 1) response.destroy();
    else response.end('{"jobs":[]}');
  });
  const client = clientFor([node.url]);
  t.after(() => client.stop());
  await client.call(ada, 'lease', { group: 'jobs' });
  await until('the owner has the report', () => abandoned.length > 0);
  assert.deepEqual([abandoned, new Set(calls).size], [[calls[0]], 2]);
});

test('the owner learns of a lease that has failed after the settlements of its request', async (t) => {
  const [lostCall, abandoned] = ['0123456789abcdef', []];
  await using node = await startScriptedNode(async (request, response) => {
    if (request.url.endsWith('/abandon')) abandoned.push(...(await json(request)).calls);
    response.end(JSON.stringify({ results: ['settled'], jobs: [], lostCall }));
  });
  const client = clientFor([node.url]);
  t.after(() => client.stop());
  const settlements = [{ outcome: 'done', receipt: `${'0'.repeat(32)}.1.1.1.1` }];
  const { results } = await client.call(ada, 'work', { group: 'jobs', settlements, count: 2 });
  await until('the owner has the report', () => abandoned.length > 0);
  assert.deepEqual([results, abandoned], [['settled'], [lostCall]]);
});

test('after an owner has used up the time of a call, the next call may go to any node', async (t) => {
  const notOwner = new GrapevineError('NOT_OWNER', 'Another node.', { extensions: { owner: 'node-0' } });
  let calls = 0;
  await using node = await startScriptedNode((request, response) => {
    if (request.url === '/healthz') response.end('{}');
    else if (++calls === 1) sendProblem(request, response, notOwner);
    else if (calls === 2) response.end('{"jobs":[]}');
  });
  const client = clientFor([node.url]);
  t.after(() => client.stop());
  // The client learns the owner without a short deadline, which a busy machine could miss.
  await client.call(ada, 'lease', { group: 'jobs' });
  const lease = () => client.call({ ...ada, deadlineMs: performance.now() + 1_000 }, 'lease', { group: 'jobs' });
  await assert.rejects(lease(), { message: /from the node node-0/ });
  await assert.rejects(lease(), ({ message }) => !message.includes('node-0'));
});

describe('a call waits for a node that pauses for longer than a health check', { concurrency: true }, () => {
  const settlements = [{ outcome: 'done', receipt: `${'0'.repeat(32)}.1.1.1.1` }];
  const settle = (client) => client.call(ada, 'settle', { group: 'jobs', settlements });
  const timesAsked = ({ asked }, action) => asked.filter((path) => path.endsWith(action)).length;

  /** A node that responds once it has `resumed`. The other one names it as the owner. */
  async function startPaused(t, { hasOther, isHealthy = false, resumed = delay(4_000) }) {
    const notOwner = new GrapevineError('NOT_OWNER', 'Another node.', { extensions: { owner: 'node-0' } });
    const other = await startScriptedNode(
      (request, response) => sendProblem(request, response, notOwner),
      [],
      () => node.url,
    );
    // Both report the same members, because the client may ask either of them.
    other.others.push(other.url);
    const node = await startScriptedNode(
      async ({ url }, response) => {
        if (url !== '/healthz' || !isHealthy) await resumed;
        response.end('{"results":["settled"]}');
      },
      hasOther ? [other.url] : [],
    );
    const client = clientFor([node.url], 60_000);
    t.after(() => Promise.all([client.stop(), node[Symbol.asyncDispose](), other[Symbol.asyncDispose]()]));
    return { node, client };
  }

  test('if no other node can take over', async (t) => {
    const { node, client } = await startPaused(t, { hasOther: false });
    assert.deepEqual([await settle(client), timesAsked(node, '/settle')], [{ results: ['settled'] }, 1]);
  });

  test('if it is a replay, which would undo the work that follows it', async (t) => {
    const { node, client } = await startPaused(t, { hasOther: true });
    await client.call(ada, 'replayGroup', { group: 'jobs', fromMs: 0 });
    assert.equal(timesAsked(node, '/replay'), 1);
  });

  test('if the node is healthy, but slow reads occupy all connections', async (t) => {
    const connections = 64;
    const { promise: resumed, resolve: resume } = Promise.withResolvers();
    const { node, client } = await startPaused(t, { hasOther: true, isHealthy: true, resumed });
    const reading = new AbortController();
    const read = () => client.call({ ...ada, signal: reading.signal }, 'inspectGroup', { group: 'jobs', limit: 1 });
    void Promise.allSettled(Array.from({ length: 2 * connections }, read));
    // The node shares this process, so its checks would also wait while the reads are being sent.
    await until('the reads occupy all connections', () => timesAsked(node, '?limit=1') >= connections);

    const settled = settle(client);
    // The reads cause checks too, but one that fails before the settlement is sent would not end it.
    const isCheck = (path) => path === '/healthz';
    const checks = () => node.asked.slice(node.asked.indexOf('/v1/queues/jobs/settle')).filter(isCheck).length;
    await until('a check during the settlement is past its timeout', () => checks() >= 4).finally(() => {
      reading.abort();
      resume();
    });
    await settled;
    assert.equal(timesAsked(node, '/settle'), 1);
  });
});

test('an owner that cannot be reached is no reason for a gateway to reject other requests', async (t) => {
  await using node = await startScriptedNode((_request, response) => response.destroy());
  const client = clientFor([node.url]);
  t.after(() => client.stop());
  const error = await client.call(ada, 'lease', { group: 'jobs' }).catch((thrown) => thrown);
  assert.ok(error.status >= 500, error.code);
  assert.deepEqual([error.extensions.group, errorHeaders(error)[partialFailureHeader]], ['jobs', '1']);
});

const refusing = (error) => (request, response) =>
  request.url === '/healthz' ? response.end('{}') : sendProblem(request, response, error);

test('without work queues, a conditional publish names the option that it needs', async (t) => {
  await using node = await startScriptedNode(refusing(new GrapevineError('NOT_FOUND', 'No such path.')));
  const client = clientFor([node.url]);
  t.after(() => client.stop());
  const request = { message: { topic: 'seats', key: 'a1', body: 'ada', idempotencyKey: 'k' }, newest: null };
  await assert.rejects(client.publishIf(ada, request), { code: 'UNAVAILABLE', message: /node\.queues\.voters/ });
  await assert.rejects(client.call(ada, 'summarizeDeadLetters', { group: 'jobs.dead' }), { code: 'NO_QUORUM' });
});

test('a call with a short deadline follows the hint to the owner', async (t) => {
  const notOwner = new GrapevineError('NOT_OWNER', 'Another node.', { extensions: { owner: 'node-1' } });
  const script = [notOwner, {}];
  const { client, clock, sent } = clientInMemory(t, 3, () => script.shift());
  const hurried = { ...ada, deadlineMs: clock.monotonicMs() + 200 };
  assert.deepEqual(await client.call(hurried, 'removeGroup', { group: 'jobs' }), {});
  assert.deepEqual([sent.length, sent[1].node], [2, 'node-1']);
});

test("one caller's short deadline does not make the calls of others go through another node", async (t) => {
  const clock = new ManualClock();
  await using owner = await startScriptedNode((_request, response) => response.end('{"results":["settled"]}'));
  const notOwner = new GrapevineError('NOT_OWNER', 'Another node.', { extensions: { owner: 'node-0' } });
  await using other = await startScriptedNode(
    (request, response) => {
      if (request.headers[forwardHeader] === undefined) sendProblem(request, response, notOwner);
      else response.end('{"results":["late"]}');
    },
    [],
    () => owner.url,
  );
  for (const node of [owner, other]) node.others.push(other.url);
  const client = clientFor([owner.url], 10_000, undefined, clock);
  t.after(() => client.stop());
  const settlements = [{ outcome: 'done', receipt: `${'0'.repeat(32)}.1.1.1.1` }];
  const settle = async (caller) => (await client.call(caller, 'settle', { group: 'jobs', settlements })).results[0];
  await until('the owner is known', async () => (await settle(ada)) === 'settled' && other.asked.length > 0);
  await assert.rejects(settle({ ...ada, deadlineMs: clock.monotonicMs() }), { code: 'UPSTREAM_TIMEOUT' });
  other.asked.length = 0;
  const results = new Set();
  await until('the owner is known again', async () => results.add(await settle(ada)) && other.asked.length > 0);
  assert.deepEqual([...results], ['settled']);
});
