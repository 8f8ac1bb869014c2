import assert from 'node:assert/strict';
import { test } from 'node:test';
import { redriveKey } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { OriginLog } from '@grapevine/test/fixtures/origin-log.ts';
import { nodeTreeHash } from '../replication/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../storage/views/memory-log-store.fixture.ts';
import { withoutFalseAuthor } from './job-author.ts';

const { log } = await MemoryLogStore.open(nodeTreeHash);
const origin = new OriginLog('a');
const letter = { topic: 'jobs.dead', body: 'pay' };
await log.commit([
  origin.segment([
    { ...letter, author: 'ada' },
    { ...letter, author: 'operator', headers: { 'grapevine-job-author': 'ada' } },
  ]),
]);
const [first, second] = [0, 1].map((seq) => redriveKey(log.views.entry(origin.id, seq).id));

async function authorAfterCheck(author, body, idempotencyKey) {
  const stored = { views: log.views, bodies: { complete: async (items) => items } };
  const draft = { topic: 'jobs', body, idempotencyKey, headers: { colour: 'red', 'grapevine-job-author': author } };
  const { headers } = await withoutFalseAuthor(stored, draft);
  assert.equal(headers.colour, 'red');
  return headers['grapevine-job-author'];
}

test('a redriven dead letter names its first author, also the second time', async () => {
  for (const key of [first, second]) assert.equal(await authorAfterCheck('ada', 'pay', key), 'ada');
});

test('no other message names an author', async () => {
  assert.equal(await authorAfterCheck('ada', 'pay', undefined), undefined);
  assert.equal(await authorAfterCheck('ada', 'pay twice', first), undefined);
  assert.equal(await authorAfterCheck('bob', 'pay', first), undefined);
});

test('a redrive fails at a node that lacks the dead letter, instead of losing the author', async () => {
  await assert.rejects(authorAfterCheck('ada', 'pay', redriveKey('0'.repeat(64))), { code: 'NOT_FOUND' });
});
