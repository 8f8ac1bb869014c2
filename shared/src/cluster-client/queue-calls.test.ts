import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '@grapevine/test/fixtures/until.ts';
import { partialFailureHeader } from '../contracts/headers.ts';
import { GrapevineError } from '../errors/grapevine-error.ts';
import { errorHeaders } from '../errors/problem.ts';
import { sendProblem } from '../http/problem-handler.ts';
import { ada, clientFor, startScriptedNode } from './cluster-client.fixture.ts';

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
    Array.from({ length: workers }, () => client.queues.lease(ada, 'jobs', { waitMs: 30_000 })),
  );
  await until('all workers wait at the node', () => waiting.length === workers);

  const settlements = [{ outcome: 'done', receipt: `${'0'.repeat(32)}.1.1.1.1` }];
  assert.deepEqual(await client.queues.settle(ada, 'jobs', { settlements }), { results: ['settled'] });

  const checks = () => node.asked.filter((path) => path === '/healthz').length;
  await until('the node was checked twice', () => checks() >= 2);
  for (const response of waiting) response.end('{"jobs":[]}');
  assert.deepEqual(await leases, Array(workers).fill({ status: 'fulfilled', value: { jobs: [] } }));
  assert.ok(checks() < workers / 4, `${checks()} checks`);
});

test('a worker continues at the new owner when the one that it knows has lost its majority', async (t) => {
  const notOwner = new GrapevineError('NOT_OWNER', 'Another node.', { extensions: { owner: 'node-0' } });
  const script = [notOwner, undefined, new GrapevineError('NO_QUORUM', 'Cut off.'), undefined];
  await using node = await startScriptedNode((request, response) => {
    const error = script.shift();
    if (error === undefined) response.end('{"jobs":[]}');
    else sendProblem(request, response, error);
  });
  const client = clientFor([node.url]);
  t.after(() => client.stop());
  for (let i = 0; i < 2; i++) assert.deepEqual(await client.queues.lease(ada, 'jobs', {}), { jobs: [] });
  assert.deepEqual(script, []);
});

test('after an owner has used up the time of a call, the next call may go to any node', async (t) => {
  const notOwner = new GrapevineError('NOT_OWNER', 'Another node.', { extensions: { owner: 'node-0' } });
  let calls = 0;
  await using node = await startScriptedNode((request, response) => {
    if (request.url === '/healthz') response.end('{}');
    else if (++calls === 1) sendProblem(request, response, notOwner);
  });
  const client = clientFor([node.url]);
  t.after(() => client.stop());
  const lease = () => client.queues.lease({ ...ada, deadlineMs: performance.now() + 1_000 }, 'jobs', {});
  await assert.rejects(lease(), { message: /from the node node-0/ });
  await assert.rejects(lease(), ({ message }) => !message.includes('node-0'));
});

test('an owner that cannot be reached is no reason for a gateway to reject other requests', async (t) => {
  await using node = await startScriptedNode((_request, response) => response.destroy());
  const client = clientFor([node.url]);
  t.after(() => client.stop());
  const error = await client.queues.lease(ada, 'jobs', {}).catch((thrown) => thrown);
  assert.ok(error.status >= 500, error.code);
  assert.deepEqual([error.extensions.group, errorHeaders(error)[partialFailureHeader]], ['jobs', '1']);
});
