import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { CacheDirectives } from './cache-control.ts';
import { ResponseCache } from './response-cache.ts';

const options = { maxBytes: 1_000_000, maxEntries: 100, maxEntryBytes: 100_000, joinMs: 1_000 };
const uri = 'http://gateway/page';

/** Two workers, whose messages wait in `sent` until `deliver` is called. */
let clock: ManualClock;
let first: ResponseCache;
let second: ResponseCache;
let sent: { readonly to: ResponseCache; readonly uris: readonly string[] }[];

beforeEach(() => {
  clock = new ManualClock();
  sent = [];
  first = workerCache(() => second);
  second = workerCache(() => first);
});

function workerCache(other: () => ResponseCache): ResponseCache {
  return new ResponseCache(options, clock, (uris) => void sent.push({ to: other(), uris }));
}

async function deliver(): Promise<void> {
  await nextTurn();
  for (const { to, uris } of sent.splice(0)) to.receive(uris);
}

/** Reads the page through a worker. Its upstream responds after `during`. */
async function fetchPage(cache: ResponseCache, during = async (): Promise<void> => {}): Promise<void> {
  const response = Promise.resolve()
    .then(during)
    .then(() => ({ status: 200, headers: { 'cache-control': 'public, max-age=60' }, body: Buffer.from('page') }));
  await cache.read({
    ...queryOf('alice'),
    directives: new CacheDirectives(''),
    hasUncheckedCredentials: false,
    fetch: () => ({ exchange: { tried: [], cancel: () => {} }, response }) as never,
    client: { onSent: () => {}, onFinished: () => {} },
  });
}

function queryOf(principal: string): { uri: string; route: string; principal: string; read: () => string } {
  return { uri, route: 'web', principal, read: () => '' };
}

function isHit(cache: ResponseCache): boolean {
  return cache.lookUp(queryOf('bob'), new CacheDirectives(''), () => assert.fail('it is fresh')) !== undefined;
}

function write(cache: ResponseCache, status = 204, headers = {}): void {
  cache.invalidate(uri, { status, headers });
}

test('a response stays in the worker that has stored it', async () => {
  await fetchPage(first);
  await nextTurn();
  assert.deepEqual(sent, []);
  assert.ok(isHit(first));
  assert.ok(!isHit(second));
});

test('a write through one worker removes the response from both', async () => {
  for (const cache of [first, second]) await fetchPage(cache);
  assert.ok(isHit(first) && isHit(second));
  write(second);
  await deliver();
  assert.ok(!isHit(first));
  assert.ok(!isHit(second));
});

test('a write through a worker without the response removes it from the other', async () => {
  await fetchPage(first);
  write(second);
  await deliver();
  assert.ok(!isHit(first));
  assert.equal(first.status().invalidations, 1);
});

test('a failed write removes nothing', async () => {
  await fetchPage(first);
  write(second, 409);
  await deliver();
  assert.ok(isHit(first));
});

test('a response that was requested before a write through the other worker is removed by the late notice', async () => {
  await fetchPage(first, async () => write(second));
  await deliver();
  assert.ok(!isHit(first));
});

test('a response that is on its way when the notice of a write arrives is not stored', async () => {
  await fetchPage(first, () => {
    write(second);
    return deliver();
  });
  assert.ok(!isHit(first));
});

test('a response that is on its way during a purge is not stored', async () => {
  await fetchPage(first, async () => void first.purge({ url: '/page' }));
  assert.ok(!isHit(first));
});

test('the writes of one turn are announced together, with the URIs that their responses name', async () => {
  write(second);
  write(second, 201, { location: '/page/1' });
  await nextTurn();
  assert.deepEqual(
    sent.map(({ uris }) => uris),
    [[uri, `${uri}/1`]],
  );
});
