import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeToken, encodeToken, joinTokens } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { cutLog } from '../integrity/forks/cut-log.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../views/memory-log-store.fixture.ts';
import { closingRecord } from './closing-record.ts';

const everyTopic = new Set();

/** Logs of nodes that are gone, with two messages each. */
const gone = Array.from({ length: 12 }, (_, i) => new OriginLog(`gone ${i}`));
const history = gone.map((log) => log.segment([{ body: `${log.id} a` }, { body: `${log.id} b` }]));
const sizesOf = (logs) => logs.map(({ id }) => ({ origin: id, size: 2 }));

async function storeWith(...segments) {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  for (const segment of segments) await log.commit([segment]);
  return log;
}

/** A live node's log, and a function that lets it close others. */
function writer(name) {
  const log = new OriginLog(name);
  const close = (logs, previous) => log.segment([closingRecord(name, { previous, logs: sizesOf(logs) })]);
  return { log, close };
}

function read(store, from, limit) {
  const tokens = [];
  const bodies = [];
  for (let since = from; ;) {
    const { items, vector, more } = store.views.since(since, everyTopic, limit);
    bodies.push(...items.map(({ entry }) => new TextDecoder().decode(entry.body)));
    tokens.push(encodeToken(vector));
    since = decodeToken(tokens.at(-1));
    if (!more) return { bodies, tokens, since };
  }
}

test('a vector names closed logs together, and a reader in the middle of them gets each message once', async () => {
  const { log, close } = writer('a');
  const first = close(gone.slice(0, 4), undefined);
  const second = close(gone.slice(4, 12), { origin: log.id, seq: 0 });
  const store = await storeWith(...history, first, second);
  assert.equal(store.views.vector().size, 2);
  const { bodies, tokens } = read(store, new Map(), 3);
  assert.equal(new Set(bodies).size, 24);
  assert.equal(bodies.length, 24);
  assert.ok(tokens.every((token) => decodeToken(token).size <= 8));
});

test('a token from before the closing stays valid, and gets shorter with the next read', async () => {
  const store = await storeWith(...history);
  const before = store.views.vector();
  assert.equal(before.size, 12);
  await store.commit([writer('a').close(gone, undefined)]);
  const { bodies, since } = read(store, before, 20);
  assert.deepEqual([bodies, since.size], [[], 2]);
});

test('a node uses a closing only once it has all that it closes', async () => {
  const { log, close } = writer('a');
  const closings = [close(gone.slice(0, 6), undefined), close(gone.slice(6), { origin: log.id, seq: 0 })];
  const ahead = await storeWith(...history, ...closings);
  const token = ahead.views.vector();
  const late = await storeWith(...closings, ...history.slice(1));
  const held = () => new Map(late.heads().map(({ origin, size }) => [origin, size]));
  assert.equal(late.closedLogs.covers(held(), token), false);
  await late.commit(history.slice(0, 1));
  assert.equal(late.closedLogs.covers(held(), token), true);
  assert.deepEqual(late.views.vector(), token);
});

test('a node that returns continues its log, which no reader misses', async () => {
  const store = await storeWith(...history, writer('a').close(gone, undefined));
  const before = store.views.vector();
  await store.commit([gone[3].segment([{ body: 'late' }])]);
  assert.equal(store.views.vector().size, 3);
  assert.deepEqual(read(store, before, 20).bodies, ['late']);
  const held = new Map(store.heads().map(({ origin, size }) => [origin, size]));
  assert.equal(store.closedLogs.summarise(held).get(gone[3].id), 3);
});

test('two nodes that close logs at the same time agree on one chain, and the other one stays valid', async () => {
  const [a, b] = [writer('a'), writer('b')];
  const [short, long] = [a.close(gone.slice(0, 5), undefined), b.close(gone.slice(2), undefined)];
  const stores = [await storeWith(...history, short), await storeWith(...history, long)];
  const tokens = stores.map((store) => encodeToken(store.views.vector()));
  await stores[0].commit([long]);
  await stores[1].commit([short]);
  const [one, other] = stores.map((store) => store.views.vector());
  assert.deepEqual(one, other);
  for (const token of [...tokens, joinTokens(tokens[0], decodeToken(tokens[1]))]) {
    assert.deepEqual(read(stores[0], decodeToken(token), 5).bodies, []);
  }
  // The next closing of either node covers its earlier closing, because combined tokens keep only the later closing.
  for (const [{ log }, own] of [
    [a, gone.slice(0, 5)],
    [b, gone.slice(2)],
  ]) {
    const { closed } = stores[0].closedLogs.continuedBy(log.id);
    assert.deepEqual(
      [...closed.keys()],
      own.map(({ id }) => id),
    );
  }
});

test('closed logs are named and read again after a fork has removed their closing', async () => {
  const { log, close } = writer('a');
  const store = await storeWith(...history, log.segment([{ body: 'kept' }]), close(gone, undefined));
  assert.equal(store.views.vector().size, 2);
  await store.maintain((batch, indexes) => cutLog(batch, indexes, nodeTreeHash, log.id, 1));
  assert.deepEqual(store.views.vector(), new Map(store.heads().map(({ origin, size }) => [origin, size])));
  assert.equal(read(store, new Map(), 30).bodies.length, 25);
});
