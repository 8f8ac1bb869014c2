import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { CacheDirectives } from './cache-control.ts';
import type { CacheMessage } from './replication.ts';
import { ResponseCache } from './response-cache.ts';

const options = { maxBytes: 1_000_000, maxEntries: 100, maxEntryBytes: 100_000, joinMs: 1_000 };
const uri = 'http://gateway/page';

/** Two workers, whose messages wait in `sent` until `deliver` is called. */
let clock: ManualClock;
let first: ResponseCache;
let second: ResponseCache;
let sent: { readonly to: ResponseCache; readonly message: CacheMessage }[];

beforeEach(() => {
  clock = new ManualClock();
  sent = [];
  first = workerCache('routes', () => second);
  second = workerCache('routes', () => first);
});

function workerCache(id: string, other: () => ResponseCache): ResponseCache {
  // Messages between processes are JSON.
  const notify = (message: CacheMessage): void =>
    void sent.push({ to: other(), message: JSON.parse(JSON.stringify(message)) as CacheMessage });
  return new ResponseCache(options, clock, { id, notify });
}

async function deliver(): Promise<void> {
  await nextTurn();
  while (sent.length > 0) for (const { to, message } of sent.splice(0)) to.receive(message);
}

/** Reads the page through a worker, whose upstream responds after 10 ms. */
async function fetchPage(cache: ResponseCache, cacheControl: string, during = (): void => {}): Promise<void> {
  const response = Promise.resolve().then(() => {
    clock.advance(10);
    during();
    return { status: 200, headers: { 'cache-control': cacheControl }, body: Buffer.from([0, 128, 255]) };
  });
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

function hit(cache: ResponseCache, principal = 'bob'): Buffer | undefined {
  const found = cache.lookUp(queryOf(principal), new CacheDirectives(''), () => assert.fail('it is fresh'));
  return typeof found === 'object' && Buffer.isBuffer(found.response.body) ? found.response.body : undefined;
}

test('a response that one worker stores is a hit in the other, with the same age and bytes', async () => {
  await fetchPage(first, 'public, max-age=60');
  clock.advance(50_000);
  await deliver();
  assert.deepEqual(hit(second), Buffer.from([0, 128, 255]));
  clock.advance(10_000);
  assert.equal(hit(first), undefined);
  assert.equal(hit(second), undefined);
});

test("a principal's response is not shared with others", async () => {
  await fetchPage(first, 'max-age=60, must-revalidate');
  await deliver();
  assert.ok(hit(second, 'alice'));
  assert.equal(hit(second, 'bob'), undefined);
});

test('responses that each request must revalidate stay in their worker', async () => {
  await fetchPage(first, 'public, no-cache');
  assert.deepEqual(sent, []);
});

test('a write through one worker removes the response from both', async () => {
  await fetchPage(first, 'public, max-age=60');
  await deliver();
  clock.advance(1);
  second.invalidate(uri, { status: 204, headers: {} });
  await deliver();
  assert.equal(hit(first), undefined);
  assert.equal(hit(second), undefined);
});

test('a write through a worker without a copy removes the response from the other', async () => {
  await fetchPage(first, 'public, max-age=60');
  sent = [];
  second.invalidate(uri, { status: 204, headers: {} });
  await deliver();
  assert.equal(hit(first), undefined);
});

test('a response that was requested before a write through the other worker is stored by neither', async () => {
  const write = (): void => second.invalidate(uri, { status: 204, headers: {} });
  await fetchPage(first, 'public, max-age=60', write);
  await deliver();
  assert.equal(hit(second), undefined);
  assert.equal(hit(first), undefined);
});

test('a response that was on its way during a purge is not stored', async () => {
  await fetchPage(first, 'public, max-age=60');
  for (const cache of [first, second]) cache.purge({ url: '/page' });
  await deliver();
  assert.equal(hit(second), undefined);
});

test('the late notice of an earlier write does not hide a purge', async () => {
  const earlierMs = clock.wallMs();
  clock.advance(1);
  await fetchPage(first, 'public, max-age=60');
  for (const cache of [first, second]) cache.purge({ url: '/page' });
  second.receive({ kind: 'changed', uris: [uri], atMs: earlierMs });
  await deliver();
  assert.equal(hit(second), undefined);
});

test('responses of another configuration are ignored', async () => {
  const other = workerCache('other routes', () => second);
  await fetchPage(other, 'public, max-age=60');
  assert.equal(sent.length, 1);
  await deliver();
  assert.equal(hit(second), undefined);
});
