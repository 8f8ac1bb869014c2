import assert from 'node:assert/strict';
import test from 'node:test';
import { repairReportSchema } from '@grapevine/shared/contracts/cluster/repair.ts';
import { problemSchema } from '@grapevine/shared/contracts/problem.ts';
import { codeOf, vouched } from '@grapevine/test/fixtures/nodes/node-http.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';
import { seqKey } from '../../store/keys.ts';

test('repairs what a store has lost, and reports it', async () => {
  await using node = await TestNode.start();
  // With timers, it could find the corruption by itself.
  node.hasTimers = false;
  await using peer = await TestNode.start({ name: 'node-2' });
  const segment = new OriginLog('alice').segment([{}, {}]);
  await Promise.all([node.take(segment), peer.take(segment)]);
  node.hearOf(peer.service.replica.membership.self);
  await node.database.write([{ table: 'segments', key: seqKey(segment.segment.origin, 0), value: undefined }]);
  const states: unknown[] = [];
  for (const dryRun of [true, false, false]) {
    const answer = await node.post('/v1/repair', { dryRun });
    assert.equal(answer.status, 200, answer.text);
    const { origins, ...report } = repairReportSchema.parse(answer.body);
    assert.deepEqual(report, { node: 'node-1', dryRun, complete: true, indexes: 0 });
    states.push(origins.map(({ state, damaged, mended }) => [state, damaged, mended]));
  }
  assert.deepEqual(states, [[['damaged', 1, 0]], [['mended', 1, 1]], [['sound', 0, 0]]]);
});

test('only callers with the admin scope can request a repair', async () => {
  await using node = await TestNode.start();
  const answer = await node.post('/v1/repair', {}, vouched(['messages:read', 'messages:write', 'cluster:read']));
  assert.deepEqual([answer.status, codeOf(answer)], [403, 'FORBIDDEN']);
  assert.match(problemSchema.parse(answer.body).detail, /cluster:admin/);
  assert.equal((await node.post('/v1/repair', {}, vouched(['cluster:admin']))).status, 200);
});

test('an unknown log or peer returns 404, an invalid request 400', async () => {
  await using node = await TestNode.start();
  for (const [body, status, code, detail] of [
    [{ origin: 'ab'.repeat(16) }, 404, 'NOT_FOUND', /has no entries of origin abab/],
    [{ from: 'node-9' }, 404, 'NOT_FOUND', /no node called "node-9"; known: /],
    [{ from: 'node-1' }, 400, 'INVALID_ARGUMENT', /cannot be repaired from itself/],
    [{ from: 'A B' }, 400, 'INVALID_ARGUMENT', /from: expected a node name/],
    [{ origin: 'x' }, 400, 'INVALID_ARGUMENT', /origin: expected 32/],
    [{ dryrun: true }, 400, 'INVALID_ARGUMENT', /dryrun/],
    [[], 400, 'INVALID_ARGUMENT', /request: expected an object/],
    ['{', 400, 'INVALID_JSON', /./],
    ['', 400, 'INVALID_JSON', /found none/],
    [{ from: 'x'.repeat(8_000) }, 413, 'PAYLOAD_TOO_LARGE', /larger than 4096 bytes/],
  ] as const) {
    const answer = await node.post('/v1/repair', body);
    assert.deepEqual([answer.status, codeOf(answer)], [status, code], answer.text);
    assert.match(problemSchema.parse(answer.body).detail, detail);
  }
  const text = await node.post('/v1/repair', 'all', { 'content-type': 'text/plain' });
  assert.deepEqual([text.status, codeOf(text)], [415, 'UNSUPPORTED_MEDIA_TYPE']);
  assert.equal((await node.get('/v1/repair')).status, 405);
});
