import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { SingleNode } from '../../core/queues.fixture.ts';
import { WorkerRequests } from './worker-requests.ts';

test('an owner without its right takes abandoned jobs back, and sends the BFF on to the next owner', async () => {
  const node = new SingleNode();
  const driver = {
    clock: systemClock,
    queues: node.queues,
    now: () => node.now,
    request: async (request) => node.request({ ...request, ticket: node.nextTicket() }),
  };
  const requests = new WorkerRequests({ driver });
  const call = '0123456789abcdef';
  node.define({ isOrdered: true });
  node.publish({});
  await driver.request({ type: 'lease', group: 'jobs', count: 1, timeoutMs: 0, calls: [call] });
  // The driver's clock shows a time at which the last vote has lapsed.
  driver.now = () => ({ ...node.now, monotonicMs: node.now.monotonicMs + 5_000 });
  await assert.rejects(requests.abandon('jobs', [call]), { code: 'NO_QUORUM' });
  assert.equal(node.queues.inFlight('jobs'), 0);
  driver.now = () => node.now;
  await requests.abandon('jobs', [call]);
});

test('in a shared request, no job moves into the place of an erased one, whose worker could not abandon it', async () => {
  const node = new SingleNode();
  const driver = {
    clock: systemClock,
    queues: node.queues,
    jobChanges: { noteJobs: () => {} },
    isWorthWaiting: () => true,
    awaitReplicasOf: async () => true,
    request: async (request) => node.request({ ...request, ticket: node.nextTicket() }),
  };
  const erased = node.disk.size('a') + 1;
  node.publish({}, {}, {});
  const entry = (origin, seq) =>
    seq === erased
      ? undefined
      : {
          id: '',
          entry: {
            origin,
            seq,
            hlc: 1n,
            topic: 'jobs',
            author: 'ada',
            contentType: '',
            headers: {},
            body: new Uint8Array(),
          },
        };
  const requests = new WorkerRequests({ driver, views: { entry }, recent: { take: () => undefined } });
  const calls = ['a', 'b', 'c'].map((digit) => digit.repeat(16));
  const { jobs } = await requests.lease(
    'jobs',
    { count: 3, waitMs: 0, signal: new AbortController().signal, calls },
    'ada',
  );
  assert.deepEqual(
    jobs.map(({ message }) => message.seq),
    [erased - 1],
  );
  assert.deepEqual(
    node.lease(10).map(({ seq, attempt }) => [seq, attempt]),
    [[erased + 1, 1]],
  );
});

test('a job that no majority has copied goes to no worker, and loses no attempt', async () => {
  const node = new SingleNode();
  const driver = {
    clock: systemClock,
    queues: node.queues,
    isWorthWaiting: () => true,
    awaitReplicasOf: async () => false,
    request: async (request) => node.request({ ...request, ticket: node.nextTicket() }),
  };
  node.publish({});
  const wait = { count: 1, waitMs: 0, signal: new AbortController().signal };
  await assert.rejects(new WorkerRequests({ driver }).lease('jobs', wait, 'ada'), { code: 'NO_QUORUM' });
  assert.equal(node.lease()[0].attempt, 1);
});
