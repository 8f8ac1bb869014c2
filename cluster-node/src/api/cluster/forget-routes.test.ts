import assert from 'node:assert/strict';
import test from 'node:test';
import type { MemberState } from '@grapevine/shared/contracts/node-api.ts';
import { problemSchema } from '@grapevine/shared/contracts/problem.ts';
import { codeOf, vouched } from '@grapevine/test/fixtures/nodes/node-http.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';
import { record } from '../../replication/core/members/member.fixture.ts';

async function nodeWith(states: readonly MemberState[]): Promise<TestNode> {
  const node = await TestNode.start();
  node.hasTimers = false;
  for (const [i, state] of states.entries()) {
    const member = record(i + 2, { origin: `${i + 2}`.repeat(32) });
    node.hearOf(member);
    node.hearOf({ ...member, state });
  }
  return node;
}

test('forgets a member that is dead or has left, and reports what only it had', async (t) => {
  await using node = await nodeWith(['dead', 'left', 'alive']);
  const missing = [{ origin: '2'.repeat(32), reported: 7, held: 5 }];
  t.mock.method(node.service, 'missingFrom', () => missing);
  for (const [name, state] of [
    ['node-2', 'dead'],
    ['node-3', 'left'],
  ] as const) {
    for (const dryRun of [true, false]) {
      assert.ok(node.service.members().some((member) => member.name === name));
      const { status, body } = await node.post('/v1/forget', { node: name, dryRun });
      const member = { name, origin: name.slice(-1).repeat(32), state };
      assert.deepEqual([status, body], [200, { node: 'node-1', member, missing }]);
    }
  }
  assert.deepEqual(
    node.service.members().map(({ name }) => name),
    ['node-1', 'node-4'],
  );
});

test('refuses to forget a node that is alive, and invalid requests', async () => {
  await using node = await nodeWith(['alive', 'suspect']);
  for (const [body, status, code, detail] of [
    [{ node: 'node-1' }, 409, 'NODE_ALIVE', /node-1 does not count as dead: it has responded to this request/],
    [{ node: 'node-2' }, 409, 'NODE_ALIVE', /it responds to node-1/],
    [{ node: 'node-3', dryRun: true }, 409, 'NODE_ALIVE', /stopped responding to node-1 a moment ago/],
    [{ node: 'node-9' }, 404, 'NOT_FOUND', /no node called "node-9"; known: /],
    [{}, 400, 'INVALID_ARGUMENT', /node: expected a node name/],
    [{ node: 'node-2', force: true }, 400, 'INVALID_ARGUMENT', /force/],
    [{ node: 'x'.repeat(2_000) }, 413, 'PAYLOAD_TOO_LARGE', /./],
  ] as const) {
    const answer = await node.post('/v1/forget', body);
    assert.deepEqual([answer.status, codeOf(answer)], [status, code], answer.text);
    assert.match(problemSchema.parse(answer.body).detail, detail);
  }
  const reader = vouched(['messages:read', 'messages:write', 'cluster:read']);
  assert.equal((await node.post('/v1/forget', { node: 'node-3' }, reader)).status, 403);
  assert.equal(node.service.members().length, 3);
});
