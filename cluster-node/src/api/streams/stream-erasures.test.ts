import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import test from 'node:test';
import { parseEventStream } from '@grapevine/bff-core/cluster-client/streams/event-stream.ts';
import { erasedMessageSchema } from '@grapevine/shared/contracts/node-api.ts';
import { listen } from '@grapevine/shared/http/listen.ts';
import { TopicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { erasureRecord } from '../../views/erasure/requested-erasures.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { StreamHub } from './stream-hub.ts';

test('a stream of erasures has only those in topics that the caller may read', async (t) => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const hub = new StreamHub({ views: log.views, onCommit: () => () => {}, suspect: () => {} }, systemClock);
  const server = createServer((incoming, response) => {
    const access = new TopicAccess(['shared', `${incoming.url?.slice(1)}/*`]);
    hub.open(response, { access, ofErasures: true }, new Map());
  });
  const { url, stop } = await listen(server, { name: 'hub', host: '127.0.0.1', port: 0, portFlag: '-', drainMs: 0 });
  t.after(async () => {
    hub.close();
    await stop();
  });
  const origin = new OriginLog('a');
  for (const [i, topic] of ['team-a/plans', 'team-b/plans', '', 'shared'].entries()) {
    await log.commit([origin.segment([erasureRecord('ann', [{ id: String(i).repeat(64), topic }])])]);
  }
  for (const team of ['team-a', 'team-b']) {
    const { body } = await fetch(`${url}/${team}`);
    assert.ok(body !== null);
    const topics: string[] = [];
    for await (const { event, data } of parseEventStream(body)) {
      if (event === 'erased') topics.push(erasedMessageSchema.parse(JSON.parse(data)).topic);
      if (topics.at(-1) === 'shared') break;
    }
    assert.deepEqual(topics, [`${team}/plans`, 'shared']);
  }
});
