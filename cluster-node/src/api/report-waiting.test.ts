import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:http';
import { test } from 'node:test';
import { consistencyHeader } from '@grapevine/shared/contracts/headers.ts';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { vouched } from '@grapevine/test/fixtures/nodes/node-http.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';
import { until } from '@grapevine/test/fixtures/until.ts';

const unreachable = encodeToken(new Map([['f'.repeat(32), 1]]));
const waitingRead = `/v1/topics/a/messages?consistency=${unreachable}&waitMs=30000`;

/** Returns the request. Its `reports` counts the interim responses. */
function send(t, node, path, json, moreHeaders = {}) {
  const method = json === undefined ? 'GET' : 'POST';
  const headers = { ...vouched(), 'content-type': 'application/json', ...moreHeaders };
  const sent = Object.assign(request(node.url + path, { method, headers, agent: false }), { reports: 0 });
  t.after(() => sent.destroy());
  sent.on('error', () => {}).on('information', () => sent.reports++);
  return sent.end(JSON.stringify(json));
}

/** Resolves after a time in which the node would have reported every earlier request. */
async function awaitReportOfRead(t, node) {
  const [{ statusCode }] = await once(send(t, node, waitingRead), 'information');
  assert.equal(statusCode, 102);
}

test('a publish is reported as waiting only once it is on the disk', async (t) => {
  await using node = await TestNode.start();
  node.database.hold();
  const publish = send(t, node, '/v1/messages', { messages: [{ topic: 'a', body: 'x' }], acks: 2, timeoutMs: 30_000 });
  await until(() => node.service.replica.oldestUnflushedTicket !== undefined);
  for (let i = 0; i < 2; i++) await awaitReportOfRead(t, node);
  assert.equal(publish.reports, 0);
  node.database.release();
  await until(() => publish.reports === 1);
});

test('a call to an owner is reported only while it waits for its consistency token', async (t) => {
  await using node = await TestNode.start();
  const poll = send(t, node, '/v1/queues/jobs/lease', { waitMs: 20_000 });
  const message = { topic: 'seats', key: 'a', body: 'x', idempotencyKey: 'k' };
  const take = send(
    t,
    node,
    '/v1/conditional-messages',
    { message, newest: null },
    { [consistencyHeader]: unreachable },
  );
  await until(() => take.reports === 1);
  await awaitReportOfRead(t, node);
  assert.equal(poll.reports, 0);
});
