import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';

let node: TestNode;
before(async () => {
  node = await TestNode.start();
});
after(() => node.stop());

const erase = async (id) => assert.ok((await node.post(operations.erase.path, { ids: [id] })).status < 300);
const publishIf = (message, newest) => node.post(operations.publishIf.path, { message, newest });

test('a publish that is repeated after its erasure stores nothing, and one with a new key does', async () => {
  const publish = async (idempotencyKey) =>
    (await node.publish({ messages: [{ topic: 'notes', body: 'secret', idempotencyKey }] })).results[0];
  const first = await publish('once');
  await erase(first.id);
  assert.deepEqual(await publish('once'), { ...first, duplicate: true });
  assert.equal(node.service.views.topic('notes'), undefined);
  assert.equal((await publish('on purpose')).duplicate, false);
});

test('a conditional publish that is repeated after its erasure gets its id and version, only for its key', async () => {
  const message = { topic: 'locks', key: 'door', body: 'held', idempotencyKey: 'second' };
  const { result: earlier } = (await publishIf({ ...message, idempotencyKey: 'first' }, null)).body;
  const { result } = (await publishIf(message, earlier.id)).body;
  await erase(result.id);
  const repeated = await publishIf(message, earlier.id);
  assert.partialDeepStrictEqual(repeated.body, { result: { id: result.id, duplicate: true }, version: 2 });
  assert.equal(node.service.views.topic('locks').count, 1);
  for (const other of [{ key: 'window' }, { topic: 'seats' }])
    assert.equal((await publishIf({ ...message, ...other }, null)).body.code, 'INVALID_ARGUMENT');
});
