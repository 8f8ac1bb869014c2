import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { after, before, test } from 'node:test';
import { toBinary } from '@bufbuild/protobuf';
import { createClient } from '@connectrpc/connect';
import { MessagesListResponseSchema } from '../generated/grapevine/v1/messages_pb.ts';
import { ListDeadLettersResponseSchema, Queues } from '../generated/grapevine/v1/queues_pb.ts';
import { type ServiceUnderTest, startServiceUnderTest } from '../service.fixture.ts';

/** What clients of gRPC accept by default. */
const maxBytes = 4 * 1024 * 1024;
const count = 30;
const numbers = Array.from({ length: count }, (_, i) => i);
const numberOf = (message): number => Number.parseInt(message.body, 10);

let service: ServiceUnderTest;
before(async () => {
  service = await startServiceUnderTest();
  for (const i of numbers) {
    await service.messages().publish({ message: { topic: 'large', body: `${i}`.padEnd(250_000) } });
  }
});
after(() => service.stop());

for (const [direction, start] of [
  ['after', ''],
  ['before', 'end'],
] as const) {
  test(`pages of large messages fit into one response by gRPC (${direction})`, async () => {
    const pages: number[][] = [];
    for (let next = start; pages.length === 0 || next !== '';) {
      const page = await service.messages('gRPC').list({ topic: 'large', limit: 100, [direction]: next });
      assert.ok(toBinary(MessagesListResponseSchema, page).length < maxBytes);
      pages.push(page.messages.map(numberOf));
      next = page.next;
    }
    assert.deepEqual((direction === 'after' ? pages : pages.reverse()).flat(), numbers);
  });
}

test('other protocols have no such limit', async () => {
  const { messages } = await service.messages('connect').list({ topic: 'large', limit: 100 });
  assert.equal(messages.length, count);
});

test('large responses that are not read do not affect other calls on their connection', async (t) => {
  const session = connect(service.url);
  t.after(() => session.destroy());
  const list = async (limit: number) => {
    const headers = { 'content-type': 'application/json', ...service.identity() };
    const stream = session.request({ ':method': 'POST', ':path': '/grapevine.v1.Messages/List', ...headers });
    const [response] = await once(stream.end(JSON.stringify({ topic: 'large', limit })), 'response');
    return response[':status'];
  };
  assert.deepEqual([await list(count), await list(count), await list(1)], [200, 200, 200]);
});

test('pages of large dead letters fit into one response by gRPC', async () => {
  for (const i of numbers.slice(0, 20)) {
    await service.messages().publish({ message: { topic: 'large.dead', body: `${i}`.padEnd(250_000) } });
  }
  const queues = createClient(Queues, service.transport('gRPC'));
  const first = await queues.listDeadLetters({ group: 'large' });
  assert.ok(toBinary(ListDeadLettersResponseSchema, first).length < maxBytes);
  const second = await queues.listDeadLetters({ group: 'large', after: first.next });
  assert.deepEqual([...first.deadLetters, ...second.deadLetters].map(numberOf), numbers.slice(0, 20));
});
