import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../replication/crypto/node-tree-hash.ts';
import { erasureRecord } from '../../storage/views/erasure/requested-erasures.ts';
import { MemoryLogStore } from '../../storage/views/memory-log-store.fixture.ts';
import { revocationRecord } from '../../storage/views/records/revocation-record.ts';
import { schemaRecord } from '../../storage/views/records/schema-record.ts';
import { keyOfTopic } from '../../storage/views/state-records.ts';
import { eraseHandler } from './erase-handler.ts';

test('messages:erase erases messages, also expired ones, but no records of the nodes', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const segment = new OriginLog('a').segment([
    {},
    { erased: true },
    { topic: '.grapevine/notes', body: 'from a client of an early release' },
    revocationRecord('operator', { kind: 'token', id: 'leaked', expiresMs: 1 }),
    schemaRecord('operator', { pattern: 'news', version: 1, schema: true }),
  ]);
  await log.commit([segment]);
  const { erase } = eraseHandler({ name: 'node-1', views: log.views, erase: async () => ({ results: [] }) });
  const exchange = { identity: { subject: 'moderator', scopes: ['messages:erase'] }, response: {} };
  const outcomes = await Promise.allSettled(
    segment.entries.map((_, seq) => erase({ ids: [log.tree(segment.segment.origin).node(0, seq).toHex()] }, exchange)),
  );
  assert.deepEqual(
    outcomes.map(({ status, reason }) => reason?.code ?? status),
    ['fulfilled', 'fulfilled', 'fulfilled', 'NOT_FOUND', 'NOT_FOUND'],
  );
});

test('a retry erases all versions after a failure, even if it names an old one', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  await log.commit([origin.segment(Array.from({ length: 250 }, () => ({ key: 'profile' })))]);
  let calls = 0;
  const { erase } = eraseHandler({
    views: log.views,
    async erase(requester, ids) {
      if (++calls === 2) throw new Error('the disk is full');
      const messages = ids.map((id) => ({ id, topic: 'news' }));
      await log.commit([origin.segment([erasureRecord(requester, messages)])]);
      return { results: [] };
    },
  });
  const request = { ids: [log.tree(origin.id).node(0, 120).toHex()], allVersions: true };
  const exchange = { identity: { subject: 'moderator', scopes: ['messages:erase'] }, response: {} };
  await assert.rejects(erase(request, exchange), /the disk is full/);
  await erase(request, exchange);
  assert.equal(log.views.earlierOfKey(keyOfTopic('news', 'profile')).toArray().length, 0);
});
