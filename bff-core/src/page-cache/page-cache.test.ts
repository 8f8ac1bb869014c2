import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { Allowance } from '../quotas/allowance.ts';
import { PageCache } from './page-cache.ts';

const origin = 'a'.repeat(32);
const tokenOf = (size) => encodeToken(new Map([[origin, size]]));
const service = { subject: 'exporter', scopes: ['messages:read'] };
const user = (subject, ...topics) => ({ subject, scopes: topics.map((topic) => `messages:read:${topic}`) });

function response({ topics = ['t'], digest = 'one', bytes = 10, vector = new Map([[origin, 5]]) } = {}) {
  return { bytes, sources: topics.map((topic) => ({ topic, digest, vector, writes: 0, readBytes: 100 })) };
}

function setUp() {
  const now = { digest: 'one', ms: 1, position: undefined };
  const cache = new PageCache({
    changes: { stands: ({ digest }) => digest === now.digest, positionOf: () => now.position },
    quotas: { responseBytes: new Allowance({ amount: 400, seconds: 0 }, () => assert.fail('nobody is refused')) },
    clock: { monotonicMs: () => now.ms },
  });
  const has = async (request, identity = service, token?) =>
    (await cache.find(identity, request, [token])) !== undefined;
  return { cache, now, has };
}

test('a response is returned until its topic changes, for a minute, if it covers the requested token', async () => {
  const { cache, now, has } = setUp();
  cache.keep(service, 'q', response());
  assert.equal(await has('q'), true);
  assert.equal(await has('other'), false);
  assert.equal(await has('q', service, tokenOf(5)), true);
  assert.equal(await has('q', service, tokenOf(6)), false);
  now.digest = 'two';
  assert.equal(await has('q'), false);
  cache.keep(service, 'q', response({ digest: 'two' }));
  now.ms += 59_000;
  assert.equal(await has('q'), true);
  now.ms += 2_000;
  assert.equal(await has('q'), false);
});

test('a response gets the token of the followed node if it needs and takes it, and that covers all tokens', async () => {
  const { cache, now, has } = setUp();
  now.position = { token: tokenOf(9), vector: new Map([[origin, 9]]) };
  const takingToken = { ...response(), takesToken: true };
  cache.keep(service, 'q', takingToken);
  cache.keep(service, 'fixed', response());
  const find = (...sizes) => cache.find(service, 'q', sizes.map(tokenOf));
  assert.deepEqual(await find(5), { response: takingToken });
  assert.deepEqual(await find(5, 6), { response: takingToken, laterToken: tokenOf(9) });
  assert.equal(await find(9, 10), undefined);
  assert.equal(await has('fixed', service, tokenOf(6)), false);
});

test('only callers of one kind who may read all its topics share a response', async () => {
  const { cache, has } = setUp();
  const both = response({ topics: ['a', 'b'] });
  cache.keep(user('eve', 'a'), 'q', both);
  assert.equal(await has('q', user('bob', 'a', 'b')), false);
  cache.keep(user('ada', 'a', 'b', 'ada'), 'q', both);
  assert.equal(await has('q', user('bob', 'a', 'b')), true);
  assert.equal(await has('q', user('eve', 'a')), false);
  assert.equal(await has('q', service), false);
  cache.keep(user('ada', 'a'), 'no pages', response({ topics: [] }));
  assert.equal(await has('no pages', user('eve')), false);
});

test('hits count towards the quota of their own user', async () => {
  const { cache, has } = setUp();
  const ada = user('ada', 'a', 'b');
  cache.keep(ada, 'q', response({ topics: ['a', 'b'] }));
  assert.deepEqual([await has('q', ada), await has('q', ada), await has('q', ada)], [true, true, false]);
  assert.equal(await has('q', user('bob', 'a', 'b')), true);
});

test('limits the memory: evicts the least recently used response, and does not cache too large ones', async () => {
  const { cache, has } = setUp();
  const large = response({ bytes: 400_000 });
  cache.keep(service, 'first', large);
  for (let i = 0; i < 300; i++) {
    cache.keep(service, `q${i}`, large);
    assert.ok(await has('first'), 'it is asked for all the time');
  }
  assert.ok(cache.bytes <= 32 * 1024 * 1024);
  assert.equal(await has('q0'), false);
  assert.equal(await has('q299'), true);
  const before = cache.bytes;
  cache.keep(service, 'q299', large);
  assert.equal(cache.bytes, before);
  cache.keep(service, 'too large', response({ bytes: 600_000 }));
  assert.equal(await has('too large'), false);
});

test('counts everything that a response keeps in memory', () => {
  const { cache } = setUp();
  const vector = new Map(Array.from({ length: 500 }, (_, i) => [String(i).padStart(32, '0'), 1]));
  cache.keep(service, 'q', response({ vector }));
  assert.ok(cache.bytes > 500 * 32);
});

test('counts each page of a response, however little of it was selected', () => {
  const { cache } = setUp();
  cache.keep(service, 'q', response({ topics: Array(100).fill('t'.repeat(255)) }));
  assert.ok(cache.bytes > 100 * 255);
});

test('a small response with many long tokens does not evict the others', async () => {
  const { cache, has } = setUp();
  for (let i = 0; i < 50; i++) cache.keep(service, `q${i}`, response({ bytes: 400_000 }));
  const vector = new Map(Array.from({ length: 500 }, (_, i) => [String(i).padStart(32, '0'), 1]));
  cache.keep(service, 'aliases', response({ topics: Array(300).fill('t'), vector }));
  assert.equal(await has('q0'), true);
});

test('a response is outdated as soon as one of its topics changes', async () => {
  const { cache, has } = setUp();
  const sources = [...response().sources, ...response({ topics: ['u'], digest: 'earlier' }).sources];
  cache.keep(service, 'q', { bytes: 10, sources });
  assert.equal(await has('q'), false);
});

test('a response is not returned to a request for which it is not enough', async () => {
  const { cache } = setUp();
  cache.keep(service, 'q', response());
  assert.equal(await cache.find(service, 'q', [], () => false), undefined);
});

test('hits of a service are charged to no quota, and the largest response has 512 KiB', async () => {
  const { cache, has } = setUp();
  cache.keep(service, 'largest', response({ bytes: 512 * 1024 }));
  cache.keep(service, 'larger', response({ bytes: 512 * 1024 + 1 }));
  for (let i = 0; i < 10; i++) assert.deepEqual([await has('largest'), await has('larger')], [true, false]);
});
