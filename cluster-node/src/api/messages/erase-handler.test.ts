import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/origin-log.ts';
import { nodeTreeHash } from '../../replication/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../../storage/views/memory-log-store.fixture.ts';
import { revocationRecord } from '../../storage/views/revocation-record.ts';
import { schemaRecord } from '../../storage/views/schema-record.ts';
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
