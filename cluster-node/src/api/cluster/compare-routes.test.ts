import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import test from 'node:test';
import { type Comparison, comparisonSchema } from '@grapevine/shared/contracts/node-api.ts';
import { problemSchema } from '@grapevine/shared/contracts/problem.ts';
import { listen } from '@grapevine/shared/http/listen.ts';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { codeOf } from '@grapevine/test/fixtures/nodes/node-http.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';
import { record } from '../../replication/core/members/member.fixture.ts';
import { maxOrigins } from '../../store/indexes/ordinals.ts';

async function startPair(): Promise<{ a: TestNode; b: TestNode; stop: () => Promise<void> }> {
  const a = await TestNode.start({ name: 'node-a' });
  const b = await TestNode.start({ name: 'node-b', joins: a });
  const stop = async (): Promise<void> => {
    await Promise.all([a.stop(), b.stop()]);
  };
  return { a, b, stop };
}

/** Starts a node that has heard of `node-b` at `url`, and calls it only on request. */
async function startWithPeerAt(url: string): Promise<TestNode> {
  const node = await TestNode.start();
  node.hasTimers = false;
  node.hearOf(record(2, { name: 'node-b', http: { host: '127.0.0.1', port: Number(new URL(url).port) } }));
  return node;
}

async function compare(node: TestNode, peer: string): Promise<Comparison> {
  const answer = await node.get(`/v1/compare?peer=${peer}`);
  assert.equal(answer.status, 200, answer.text);
  return comparisonSchema.parse(answer.body);
}

const draft = (body: string) => ({ topic: 't', body });

test('distinguishes equal, ahead, behind and diverged', async (t) => {
  const { a, b, stop } = await startPair();
  t.after(stop);
  assert.equal((await compare(a, 'node-b')).verdict, 'equal', 'both empty');
  await a.publish({ messages: [draft('1'), draft('2')] });
  assert.equal((await compare(a, 'node-b')).verdict, 'equal');
  b.connected = false;
  await a.publish({ messages: [draft('3'), draft('4'), draft('5')] });
  const ahead = await compare(a, 'node-b');
  assert.deepEqual([ahead.a, ahead.b, ahead.verdict, ahead.aheadBy], ['node-a', 'node-b', 'ahead', 3]);
  const behind = await compare(b, 'node-a');
  assert.deepEqual([behind.verdict, behind.behindBy], ['behind', 3]);
  await b.publish({ messages: [draft('6')] });
  const both = await compare(a, 'node-b');
  assert.deepEqual([both.verdict, both.aheadBy, both.behindBy], ['diverged', 3, 1]);
  assert.equal((await compare(a, 'node-a')).verdict, 'equal', 'with itself');
});

test('finds a fork at the same size and below the end of a longer log', async (t) => {
  const { a, b, stop } = await startPair();
  t.after(stop);
  const log = new OriginLog('forked');
  const branches = [log.segment([{}, {}]), new OriginLog('forked').segment([{ body: 'another story' }, {}])];
  await Promise.all([a.take(branches[0]), b.take(branches[1])]);
  const sameSize = await compare(a, 'node-b');
  assert.equal(sameSize.verdict, 'forked');
  const [idAtA, idAtB] = branches.map(({ leafHashes }) => leafHashes.subarray(0, 32).toHex());
  assert.deepEqual(sameSize.origins[0]?.fork, { seq: 0, a: idAtA, b: idAtB });
  await a.take(log.segment([{}]));
  const forked = await compare(b, 'node-a');
  assert.deepEqual(
    forked.origins.map(({ state, sizeA, sizeB }) => [state, sizeA, sizeB]),
    [['forked', 2, 3]],
  );
});

test('an unknown peer returns 404, an invalid name 400', async (t) => {
  const { a, stop } = await startPair();
  t.after(stop);
  const unknown = await a.get('/v1/compare?peer=node-z');
  assert.deepEqual([unknown.status, codeOf(unknown)], [404, 'NOT_FOUND']);
  for (const query of ['', '?peer=', '?peer=A%20B']) assert.equal((await a.get(`/v1/compare${query}`)).status, 400);
});

test('the error names a peer that does not respond', async () => {
  await using a = await startWithPeerAt(`http://127.0.0.1:${await lastingPort()}`);
  const answer = await a.get('/v1/compare?peer=node-b');
  assert.deepEqual([answer.status, codeOf(answer)], [503, 'UNAVAILABLE']);
  assert.match(problemSchema.parse(answer.body).detail, /node-b.*ECONNREFUSED/);
});

test('a redirect of a peer is not followed, because the request carries the identity of this node', async (t) => {
  const paths = [];
  const server = createServer(({ url }, response) => {
    paths.push(url);
    response.writeHead(url === '/elsewhere' ? 404 : 307, { location: '/elsewhere' }).end();
  });
  const peer = await listen(server, { name: 'peer', host: '127.0.0.1', port: 0, portFlag: '-', drainMs: 0 });
  t.after(() => peer.stop());
  await using a = await startWithPeerAt(peer.url);
  const response = await a.get('/v1/compare?peer=node-b');
  assert.deepEqual([response.status, paths], [503, ['/v1/heads']]);
});

test('heads without a valid signature are rejected', async () => {
  await using b = await TestNode.start({ name: 'node-b' });
  await b.publish({ messages: [draft('1')] });
  const honest = b.service.heads();
  const forged = { ...honest, heads: honest.heads.map((head) => ({ ...head, size: 9 })) };
  await answeringWith(JSON.stringify(forged), async (http) => {
    await using a = await startWithPeerAt(http);
    const answer = await a.get('/v1/compare?peer=node-b');
    assert.deepEqual([answer.status, codeOf(answer)], [502, 'UPSTREAM_FAILED']);
    assert.match(problemSchema.parse(answer.body).detail, /without a valid signature/);
  });
});

test('an invalid or endless response is rejected', async () => {
  for (const [body, status] of [
    ['<html>', 502],
    ['{}', 502],
    [' '.repeat(maxOrigins * 512 + 1), 503],
  ] as const) {
    await answeringWith(body, async (http) => {
      await using a = await startWithPeerAt(http);
      assert.equal((await a.get('/v1/compare?peer=node-b')).status, status);
    });
  }
});

/** Runs `use` with the URL of a server that responds to everything with `body`. */
async function answeringWith(body: string, use: (url: string) => Promise<void>): Promise<void> {
  const server = createServer((_request, response) => response.end(body));
  const address = { name: 'impostor', host: '127.0.0.1', port: 0, portFlag: '-', drainMs: 0 };
  const { url, stop } = await listen(server, address);
  try {
    await use(url);
  } finally {
    await stop();
  }
}
