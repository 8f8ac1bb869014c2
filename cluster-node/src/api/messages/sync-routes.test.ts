import assert from 'node:assert/strict';
import test from 'node:test';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { type SyncResponse, syncResponseSchema } from '@grapevine/shared/contracts/node-api.ts';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { codeOf } from '@grapevine/test/fixtures/nodes/node-http.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';

async function sync(node: TestNode, query: string): Promise<SyncResponse> {
  const answer = await node.get(`/v1/sync?${query}`);
  assert.equal(answer.status, 200, answer.text);
  return syncResponseSchema.parse(answer.body);
}

test('returns what a reader lacks, page by page, and then only new messages', async () => {
  await using node = await TestNode.start();
  const messages = ['a', 'b', 'a', 'b', 'a'].map((topic, i) => ({ topic, body: `m${i}` }));
  await node.publish({ messages });
  const first = await sync(node, 'limit=3');
  assert.deepEqual([first.items.map(({ body }) => body), first.more], [['m0', 'm1', 'm2'], true]);
  const second = await sync(node, `since=${first.token}`);
  assert.deepEqual([second.items.map(({ body }) => body), second.more], [['m3', 'm4'], false]);
  assert.deepEqual((await sync(node, `since=${second.token}`)).items, []);
  await node.publish({ messages: [{ topic: 'a', body: 'm5' }] });
  assert.deepEqual(
    (await sync(node, `since=${second.token}`)).items.map(({ body }) => body),
    ['m5'],
  );
});

test('a token works at another node, and covers skipped messages of other topics', async () => {
  await using a = await TestNode.start();
  await using b = await TestNode.start({ joins: a });
  await a.publish({ messages: ['x', 'y', 'x'].map((topic, i) => ({ topic, body: `a${i}` })) });
  const { items, token } = await sync(a, 'topics=y,z');
  assert.deepEqual(
    items.map(({ body }) => body),
    ['a1'],
  );
  await b.publish({ messages: [{ topic: 'z', body: 'b0' }] });
  assert.deepEqual(
    (await sync(b, `topics=y,z&since=${token}`)).items.map(({ body }) => body),
    ['b0'],
  );
});

test('rejects invalid tokens, invalid topics and too many topics', async () => {
  await using node = await TestNode.start();
  const many = Array.from({ length: 101 }, (_, i) => `t${i}`).join(',');
  const cases = [
    ['since=x', 'INVALID_CURSOR'],
    ['since=', 'INVALID_CURSOR'],
    ['topics=', 'INVALID_TOPIC'],
    ['topics=a,b%20c', 'INVALID_TOPIC'],
    [`topics=${many}`, 'INVALID_ARGUMENT'],
    ['limit=0', 'INVALID_ARGUMENT'],
  ] as const;
  for (const [query, code] of cases) {
    const answer = await node.get(`/v1/sync?${query}`);
    assert.deepEqual([answer.status, codeOf(answer)], [400, code], query);
  }
});

test('accepts a forged token full of unknown origins, and returns a valid one', async () => {
  await using node = await TestNode.start();
  const strangers = Array.from(
    { length: limits.tokenOrigins },
    (_, i) => [i.toString(16).padStart(32, '0'), 1] as const,
  );
  const token = encodeToken(new Map(strangers));
  await node.publish({ messages: [{ topic: 'a', body: 'm0' }] });
  const first = await sync(node, `since=${token}`);
  assert.deepEqual(
    first.items.map(({ body }) => body),
    ['m0'],
  );
  assert.deepEqual((await sync(node, `since=${first.token}`)).items, []);
});

test('a reader that follows a state gets only the newest message of each key, from a node that has what it has', async () => {
  await using a = await TestNode.start();
  await using b = await TestNode.start({ joins: a });
  b.connected = false;
  const publish = (node: TestNode, ...messages: string[]) =>
    node.publish({ messages: messages.map(([key = '', body = '']) => ({ topic: 'x', key, body })) });
  await publish(a, 'k1', 'l1');
  const { items, token } = await sync(a, 'newestPerKey=true&topics=x');
  assert.deepEqual(
    items.map(({ body }) => body),
    ['1', '1'],
  );
  await publish(b, 'k0');
  const following = sync(b, `newestPerKey=true&topics=x&since=${token}`);
  await publish(b, 'k2', 'k3', 'l');
  b.connected = true;
  assert.deepEqual(
    (await following).items.map(({ key, body }) => [key, body]),
    [
      ['k', '3'],
      ['l', ''],
    ],
  );
});
