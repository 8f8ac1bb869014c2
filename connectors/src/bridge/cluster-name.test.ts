import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterName } from './cluster-name.ts';

/** A topic in memory whose idempotency keys outlast their messages. */
function topicInMemory() {
  const ids = new Map();
  const topic = {
    stored: [],
    messages: async () => ({ messages: topic.stored.slice(-1) }),
    async publish(_topic, body, { idempotencyKey }) {
      if (!ids.has(idempotencyKey)) topic.stored.push({ body, createdAt: new Date(0) });
      return { id: ids.getOrInsert(idempotencyKey, `id-${ids.size}`) };
    },
  };
  return topic;
}

test('bridges agree on a new name if the earlier ones have just expired', async () => {
  const topic = topicInMemory();
  const names = new Set();
  for (let i = 0; i < 3; i++) {
    topic.stored = [];
    const [one, other] = await Promise.all([clusterName(topic, 0), clusterName(topic, 0)]);
    assert.equal(one, other);
    names.add(one);
  }
  assert.equal(names.size, 3);
});

test('a topic that keeps no name is an error', async () => {
  const topic = { ...topicInMemory(), messages: async () => ({ messages: [] }) };
  await assert.rejects(clusterName(topic, 0), /does not keep the name/);
});
