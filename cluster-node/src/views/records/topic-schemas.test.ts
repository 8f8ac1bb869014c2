import assert from 'node:assert/strict';
import { test } from 'node:test';
import { schemasTopic } from '@grapevine/shared/log/internal-topics.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../memory-log-store.fixture.ts';
import { schemaRecord } from './schema-record.ts';

const record = (pattern, version, schema) => schemaRecord('ann', { pattern, version, schema });
const shown = (found) => found && `${found.pattern} ${found.version} ${JSON.stringify(found.schema)}`;

test('the most specific pattern applies to a topic', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const patterns = ['*', 'orders/*', 'orders/eu', 'orders/eu/*', 'o'];
  await log.commit([new OriginLog('a').segment(patterns.map((pattern) => record(pattern, 1, true)))]);
  const applied = ['orders/eu', 'orders/eu/1', 'orders/eu1', 'orders', 'o', 'x'].map((topic) => log.schemas.of(topic));
  assert.deepEqual(
    applied.map(({ pattern }) => pattern),
    ['orders/eu', 'orders/eu/*', 'orders/*', '*', 'o', '*'],
  );
});

test('nodes agree on the current version in whatever order records arrive, and after a restart', async () => {
  // Two operators set version 2 at the same moment, and one of them a third.
  const [a, b] = [new OriginLog('a'), new OriginLog('b')];
  const first = a.segment([record('x', 1, { const: 1 }), record('gone', 1, true)]);
  const seconds = [a.segment([record('x', 2, { const: 'a' })]), b.segment([record('x', 2, { const: 'b' })])];
  const third = a.segment([record('x', 3, { const: 3 }), record('gone', 2)]);
  const orders = [
    [first, ...seconds, third],
    [seconds[1], first, seconds[0], third],
  ];
  const states = [];
  for (const segments of orders) {
    const store = await MemoryLogStore.open(nodeTreeHash);
    for (const segment of segments.slice(0, 3)) await store.log.commit([segment]);
    const second = shown(store.log.schemas.of('x'));
    await store.log.commit([segments[3]]);
    const { log } = await store.crash();
    states.push([
      second,
      shown(log.schemas.of('x')),
      shown(log.schemas.of('gone')),
      log.schemas.newest('gone').version,
    ]);
  }
  assert.deepEqual(states[0].slice(1), ['x 3 {"const":3}', undefined, 2]);
  assert.deepEqual(states[0], states[1]);
});

test('text in the topic of schemas is no schema', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const forged = new TextDecoder('latin1').decode(record('x', 9, false).body);
  await log.commit([new OriginLog('a').segment([{ topic: schemasTopic, body: forged }, record('x', 1, true)])]);
  assert.equal(shown(log.schemas.of('x')), 'x 1 true');
  assert.deepEqual(log.views.topics(9), []);
});
