import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type IncomingMessage, request } from 'node:http';
import test from 'node:test';
import { parseEventStream } from '@grapevine/bff-core/cluster-client/streams/event-stream.ts';
import { messageSchema } from '@grapevine/shared/contracts/messages/message.ts';
import { listen } from '@grapevine/shared/http/listen.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { localBodies } from '../../archive/bodies.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { StreamHub } from './stream-hub.ts';

test('does not send a message that has lost its idempotency key in the meantime', async (t) => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  let wake = (): void => {};
  const onCommit = (listener: () => void) => {
    wake = listener;
    return () => {};
  };
  const hub = new StreamHub({ bodies: localBodies, views: log.views, onCommit, suspect: () => {} }, systemClock);
  const server = createServer((incoming, response) => {
    hub.open(response, incoming.url === '/all' ? {} : { topic: 'orders' }, new Map());
  });
  const { url, stop } = await listen(server, { name: 'hub', host: '127.0.0.1', port: 0, portFlag: '-', drainMs: 0 });
  t.after(async () => {
    hub.close();
    await stop();
  });
  const streams = await Promise.all(
    ['/all', '/orders'].map(async (path) => {
      const outgoing = request(url + path, { agent: false }).end();
      const [response] = (await once(outgoing, 'response')) as [IncomingMessage];
      t.after(() => outgoing.destroy());
      return response;
    }),
  );
  const [early, late] = [new OriginLog('early', startHlc), new OriginLog('late', startHlc + 100n)];
  const message = (body: string, idempotencyKey?: string) => ({ topic: 'orders', body, idempotencyKey });
  // First in one commit, with the message that loses its key first; then in two commits before the next round of
  // streams.
  await log.commit([late.segment([message('late a', 'a')]), early.segment([message('early a', 'a')])]);
  await log.commit([late.segment([message('late b', 'b')])]);
  await log.commit([early.segment([message('early b', 'b'), message('last')])]);
  wake();
  for (const stream of streams) {
    const bodies: string[] = [];
    for await (const { event, data } of parseEventStream(stream)) {
      if (event === 'message') bodies.push(messageSchema.parse(JSON.parse(data)).body);
      if (bodies.at(-1) === 'last') break;
    }
    assert.deepEqual(bodies.sort(), ['early a', 'early b', 'last']);
  }
});
