import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SingleNode } from '../core/queues.fixture.ts';
import { WorkerRequests } from './worker-requests.ts';

test('an owner without its right takes abandoned jobs back, and sends the BFF on to the next owner', async () => {
  const node = new SingleNode();
  const driver = {
    queues: node.queues,
    now: () => node.now,
    request: async (request) => node.request({ ...request, ticket: node.nextTicket() }),
  };
  const requests = new WorkerRequests({ driver });
  const call = '0123456789abcdef';
  node.define({ isOrdered: true });
  node.publish({});
  await driver.request({ type: 'lease', group: 'jobs', count: 1, timeoutMs: 0, call });
  // The driver's clock shows a time at which the last vote has lapsed.
  driver.now = () => ({ ...node.now, monotonicMs: node.now.monotonicMs + 5_000 });
  await assert.rejects(requests.abandon('jobs', [call]), { code: 'NO_QUORUM' });
  assert.equal(node.queues.inFlight('jobs'), 0);
  driver.now = () => node.now;
  await requests.abandon('jobs', [call]);
});
