import assert from 'node:assert/strict';
import { test } from 'node:test';
import { redriveKey } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../views/memory-log-store.fixture.ts';
import { withoutFalseAuthor, withoutForbiddenAuthor } from './job-author.ts';

const { log } = await MemoryLogStore.open(nodeTreeHash);
const origin = new OriginLog('a');
const content = { body: 'pay', contentType: 'text/plain' };
const about = { colour: 'red', 'grapevine-dead-group': 'eu', 'grapevine-dead-topic': 'jobs' };
const ofJob = { 'grapevine-job-author': 'ada', 'grapevine-job-key': '~ada~k', 'grapevine-group': 'eu' };
const letter = { ...content, topic: 'eu.dead', author: 'ada', key: '~ada~k', headers: about };
await log.commit([
  origin.segment([
    letter,
    { ...content, topic: 'eu.dead', author: 'operator', headers: { ...about, ...ofJob } },
    { ...letter, topic: 'secret' },
    { ...letter, topic: 'us.dead' },
  ]),
]);
const [first, second, ...others] = [0, 1, 2, 3].map((seq) => redriveKey(log.views.entry(origin.id, seq).id));
const mayRedrive = ['messages:read:eu.dead', 'queues:work:eu.dead'];

async function authorAfterCheck(changes = {}, scopes = mayRedrive) {
  const stored = { views: log.views, bodies: { complete: async (items) => items } };
  const given = { colour: 'red', ...ofJob, ...changes.headers };
  const draft = { ...content, topic: 'jobs', idempotencyKey: first, ...changes, headers: given };
  const { headers } = await withoutFalseAuthor(stored, withoutForbiddenAuthor({ subject: 'operator', scopes }, draft));
  assert.equal(headers.colour, given.colour);
  return headers['grapevine-job-author'];
}

test('a redriven dead letter names its first author, also the second time', async () => {
  for (const idempotencyKey of [first, second]) assert.equal(await authorAfterCheck({ idempotencyKey }), 'ada');
  assert.equal(await authorAfterCheck({ headers: { 'grapevine-job-key': 'k' } }), 'ada');
});

test('a message that differs from its dead letter names no author', async () => {
  const headers = [
    { 'grapevine-job-author': 'bob' },
    { 'grapevine-job-key': 'other' },
    { 'grapevine-group': 'us' },
    { 'grapevine-cron': '* * * * *' },
    { colour: 'blue' },
  ];
  const fields = [{ idempotencyKey: undefined }, { body: 'pay twice' }, { topic: 'other' }, { key: 'k' }];
  for (const changes of [...fields, { contentType: 'text/html' }, ...headers.map((one) => ({ headers: one }))]) {
    assert.equal(await authorAfterCheck(changes), undefined, JSON.stringify(changes));
  }
});

test('neither does that of a caller that may not redrive, which learns nothing about the dead letter', async () => {
  for (const scope of mayRedrive) {
    for (const idempotencyKey of [first, redriveKey('0'.repeat(64))]) {
      assert.equal(await authorAfterCheck({ idempotencyKey }, [scope]), undefined);
    }
  }
});

test('a redrive fails at a node that has no such dead letter of the group, instead of losing the author', async () => {
  for (const idempotencyKey of [redriveKey('0'.repeat(64)), ...others]) {
    await assert.rejects(authorAfterCheck({ idempotencyKey }), { code: 'NOT_FOUND' });
  }
});
