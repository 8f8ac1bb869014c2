/** What must not hold up an outbox, with a server in memory and simulated time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jwt, startGateway } from '../transport/gateway.fixture.ts';
import { pause } from '../transport/retry.ts';
import { memoryStorage } from './memory-storage.fixture.ts';

test('an outbox divides a request that is too large, and refuses only what does not fit alone', async (t) => {
  const { gateway, clientWith, pass } = startGateway(t);
  const fetch = async (url, init) =>
    init.body.length > 1_000 ? new Response('Too large', { status: 413 }) : gateway.fetch(url, init);
  const refused = [];
  const options = { storage: memoryStorage(), onRefused: ({ body }) => void refused.push(body[0]) };
  const offline = clientWith({ token: jwt('ada') }).outbox(options);
  offline.close();
  for (const letter of 'abXcd') await offline.publish('room', letter.repeat(letter === 'X' ? 1_000 : 300));
  clientWith({ token: jwt('ada'), fetch }).outbox(options);
  await pass(5);
  assert.deepEqual([gateway.stored.map((text) => text.at(-1)).join(''), refused], ['abcd', ['X']]);
});

for (const [what, count, length, seconds] of [
  ['a backlog', 60, 4_000, 100],
  ['a large message', 1, 240_000, 150],
]) {
  test(`an outbox sends ${what} over a line that takes 5 kB a second`, async (t) => {
    const { gateway, clientWith, pass } = startGateway(t);
    const fetch = async (url, init) => {
      await pause(init.body.length / 5, init.signal);
      return gateway.fetch(url, init);
    };
    const storage = memoryStorage();
    const offline = clientWith({ token: jwt('ada') }).outbox({ storage });
    offline.close();
    for (let i = 0; i < count; i++) await offline.publish('room', 'x'.repeat(length));
    clientWith({ token: jwt('ada'), fetch }).outbox({ storage });
    await pass(seconds);
    assert.equal(gateway.stored.length, count);
  });
}

test('an outbox leaves other keys alone that begin with its name', async (t) => {
  const { gateway, clientWith, pass } = startGateway(t);
  const storage = memoryStorage();
  const client = clientWith({ token: 'api-key' });
  const other = client.outbox({ storage, name: 'chat/account-12345678' });
  other.close();
  await other.publish('room', 'of another account');
  await storage.setItem('chat/draft', '{"body":"not finished"}');
  await storage.setItem('chat/theme', 'dark');
  const keys = await storage.getAllKeys();
  await client.outbox({ storage, name: 'chat' }).publish('room', 'Hello');
  await pass(5);
  assert.deepEqual([gateway.stored, await storage.getAllKeys()], [['undefined: Hello'], keys]);
});

test('the name of an outbox can begin with a hyphen', async (t) => {
  const { gateway, clientWith, pass } = startGateway(t);
  const outbox = clientWith({ token: jwt('ada') }).outbox({ storage: memoryStorage(), name: '-Nx7' });
  await outbox.publish('room', 'Hello');
  await pass(5);
  assert.deepEqual(gateway.stored, ['ada: Hello']);
});

test('with null as subject, an outbox sends what was written before the first token', async (t) => {
  const { gateway, clientWith, pass } = startGateway(t);
  let token = null;
  const outbox = clientWith({ token: () => token, subject: null }).outbox({ storage: memoryStorage() });
  await outbox.publish('room', 'Hello');
  token = jwt('ada');
  await pass(5);
  assert.deepEqual(gateway.stored, ['ada: Hello']);
});

test('a client with an API key neither lists nor sends what a user has written', async (t) => {
  const { gateway, clientWith, pass } = startGateway(t);
  const storage = memoryStorage();
  const offline = clientWith({ token: jwt('ada') }).outbox({ storage });
  offline.close();
  await offline.publish('room', 'Hello');
  const ofGuest = clientWith({ token: 'api-key' }).outbox({ storage });
  const size = await ofGuest.size();
  await pass(1);
  clientWith({ token: jwt('ada') }).outbox({ storage });
  await pass(1);
  assert.deepEqual([size, gateway.stored], [0, ['ada: Hello']]);
});

test('an outbox keeps its order if the clock is set back between two starts', async (t) => {
  const { gateway, clientWith, pass } = startGateway(t);
  const storage = memoryStorage();
  for (const [i, hours] of [3, 2, 1].entries()) {
    t.mock.timers.setTime(hours * 3_600_000);
    const offline = clientWith({ token: jwt('ada') }).outbox({ storage });
    offline.close();
    await offline.publish('room', i);
  }
  clientWith({ token: jwt('ada') }).outbox({ storage });
  await pass(1);
  assert.deepEqual(gateway.stored, ['ada: 0', 'ada: 1', 'ada: 2']);
});

test('an outbox refuses a body that no cluster accepts at once, also offline, and does not store it', async (t) => {
  const { clientWith, pass } = startGateway(t);
  const storage = memoryStorage();
  const told = [];
  const outbox = clientWith({ token: 'api-key' }).outbox({ storage, onRefused: ({ error }) => told.push(error.code) });
  outbox.close();
  outbox.watch(({ state }) => told.push(state));
  await outbox.publish('room', 'x'.repeat(2 ** 20 + 1));
  await pass(1);
  assert.deepEqual([told, await storage.getAllKeys()], [['PAYLOAD_TOO_LARGE', 'refused'], []]);
  await outbox.publish('room', 'x'.repeat(2 ** 20));
  assert.equal(await outbox.size(), 1);
});

test('`onRefused` can publish a smaller version of a message that is too large', async (t) => {
  const { clientWith, pass } = startGateway(t);
  const published = [];
  const onRefused = async () => published.push(await outbox.publish('room', 'smaller'));
  const outbox = clientWith({ token: jwt('ada') }).outbox({ storage: memoryStorage(), onRefused });
  void outbox.publish('room', 'x'.repeat(2 ** 20 + 1));
  await pass(1);
  assert.equal(published.length, 1);
});

/** Stores a, b and c, and starts an outbox whose storage returns `read(text)` for b. */
async function outboxReading(t, read) {
  const { gateway, clientWith, pass } = startGateway(t);
  const memory = memoryStorage();
  const refused = [];
  const offline = clientWith({ token: jwt('ada') }).outbox({ storage: memory });
  offline.close();
  for (const letter of 'abc') await offline.publish('room', letter, { idempotencyKey: `key/${letter}` });
  const getItem = async (key) => (key.endsWith('/b') ? read(await memory.getItem(key)) : memory.getItem(key));
  const onRefused = ({ idempotencyKey, error }) => void refused.push(`${idempotencyKey} ${error.code}`);
  const outbox = clientWith({ token: jwt('ada') }).outbox({ storage: { ...memory, getItem }, onRefused });
  return { gateway, pass, outbox, refused };
}

for (const [what, read] of Object.entries({
  'cannot be read': () => Promise.reject(new Error('The row is too large.')),
  'is cut off': (text) => text.slice(0, 9),
  'is no message': () => 'null',
})) {
  test(`an outbox gets past an item that ${what}`, async (t) => {
    const { gateway, pass, outbox, refused } = await outboxReading(t, read);
    assert.deepEqual(
      (await outbox.waiting()).map(({ body }) => body),
      ['a', '', 'c'],
    );
    await pass(60);
    assert.deepEqual([gateway.stored, refused, await outbox.size()], [['ada: a', 'ada: c'], ['key/b DATA_DAMAGED'], 0]);
  });
}

test('an outbox loses nothing and keeps its order if its storage fails briefly', async (t) => {
  let failures = 4;
  const read = (text) => (failures-- > 0 ? Promise.reject(new Error('The database is locked.')) : text);
  const { gateway, pass, refused } = await outboxReading(t, read);
  await pass(60);
  assert.deepEqual([gateway.stored, refused], [['ada: a', 'ada: b', 'ada: c'], []]);
});

test('an outbox does not add up the failed reads of different items', async (t) => {
  const { gateway, clientWith, pass } = startGateway(t);
  const storage = memoryStorage();
  const offline = clientWith({ token: jwt('ada') }).outbox({ storage });
  offline.close();
  for (const letter of 'abcdefghij') await offline.publish('room', letter);
  const unread = new Set(await storage.getAllKeys());
  const getItem = async (key) => (unread.delete(key) ? Promise.reject(new Error('Locked.')) : storage.getItem(key));
  clientWith({ token: jwt('ada') }).outbox({ storage: { ...storage, getItem }, onRefused: () => {} });
  await pass(300);
  assert.equal(gateway.stored.map((text) => text.at(-1)).join(''), 'abcdefghij');
});
