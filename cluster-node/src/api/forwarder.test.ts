import assert from 'node:assert/strict';
import { once } from 'node:events';
import { json } from 'node:stream/consumers';
import { test } from 'node:test';
import { startScriptedNode } from '@grapevine/bff-core/cluster-client/cluster-client.fixture.ts';
import { forwardHeader, identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { leaseCallHeader } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { sendProblem } from '@grapevine/shared/http/problem-handler.ts';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { codeOf, vouched } from '@grapevine/test/fixtures/nodes/node-http.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';

const notOwner = (owner) => new GrapevineError('NOT_OWNER', 'Another node.', { extensions: { owner } });

/** Starts a node that names `node-2` as the owner of all groups. `handle` serves the requests at `node-2`. */
async function startPair(t, handle) {
  const owner = await startScriptedNode(handle);
  const member = { name: 'node-2', http: owner.url, state: 'alive' };
  const node = await TestNode.start();
  // Otherwise the node would ask that member for its root.
  t.mock.method(node.service.integrity.forks, 'step', async () => {});
  t.mock.method(node.service, 'members', () => [member]);
  t.mock.method(node.queues, 'lease', () => Promise.reject(notOwner('node-2')));
  t.after(() => Promise.all([node.stop(), owner[Symbol.asyncDispose]()]));
  const lease = async (more = { [forwardHeader]: 'node-2' }, signal = null) => {
    const headers = { ...vouched(), 'content-type': 'application/json', ...more };
    const response = await fetch(`${node.url}/v1/queues/jobs/lease`, {
      method: 'POST',
      body: '{"count":2}',
      headers,
      signal,
    });
    return { status: response.status, body: await response.json() };
  };
  return { owner, member, lease };
}

test("a node passes a request on in the caller's name, and only if the caller cannot reach that owner", async (t) => {
  const { owner, lease } = await startPair(t, async (request, response) => {
    const { [identityHeader]: identity, [leaseCallHeader]: call, [forwardHeader]: next = null } = request.headers;
    response.end(JSON.stringify({ identity, call, next, sent: await json(request) }));
  });
  for (const headers of [{}, { [forwardHeader]: 'node-3' }]) assert.equal(codeOf(await lease(headers)), 'NOT_OWNER');
  const [caller, call] = [vouched(['queues:work', 'messages:read'], 'worker'), '0123456789abcdef'];
  const { body } = await lease({ ...caller, [leaseCallHeader]: call, [forwardHeader]: 'node-2' });
  assert.deepEqual(body, { identity: caller[identityHeader], call, next: null, sent: { count: 2 } });
  assert.deepEqual(owner.asked, ['/v1/queues/jobs/lease']);
});

test("the caller gets the owner's error", async (t) => {
  const { lease } = await startPair(t, (request, response) => sendProblem(request, response, notOwner('node-3')));
  const { status, body } = await lease();
  assert.deepEqual([status, body.owner], [421, 'node-3']);
});

test('a forwarded request ends with an unknown outcome when its owner is no longer alive', async (t) => {
  const { member, lease } = await startPair(t, () => {
    member.state = 'suspect';
  });
  assert.equal(codeOf(await lease()), 'UPSTREAM_FAILED');
});

test('a forwarded request ends at the owner when its caller disconnects', async (t) => {
  const [caller, closed] = [new AbortController(), Promise.withResolvers()];
  const { lease } = await startPair(t, (_request, response) => {
    closed.resolve(once(response, 'close'));
    caller.abort();
  });
  await assert.rejects(lease(undefined, caller.signal));
  await closed.promise;
});

test('an owner that refuses connections has done nothing', async (t) => {
  const { member, lease } = await startPair(t, assert.fail);
  member.http = `http://127.0.0.1:${await lastingPort()}`;
  assert.equal(codeOf(await lease()), 'NOT_OWNER');
});
