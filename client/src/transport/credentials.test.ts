/** A client belongs to one user, and says when that user's permissions have changed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { memoryStorage } from '../publishing/memory-storage.fixture.ts';
import { Credentials } from './credentials.ts';
import { jwt, startGateway } from './gateway.fixture.ts';

const noBackend = () => Promise.reject(new Error('offline'));
const bodiesIn = async (outbox) => (await outbox.waiting()).map(({ body }) => body);

for (const [what, other] of [
  ['subject', jwt('bob')],
  ['issuer', jwt('ada', { iss: 'elsewhere' })],
]) {
  test(`what waits for a new token is not sent with that of another ${what}, but when its user is back`, async (t) => {
    const { gateway, clientWith, pass } = startGateway(t);
    let token = jwt('ada');
    const client = clientWith({ token: () => token });
    await client.messages('room');
    gateway.isReachable = false;
    const call = assert.rejects(client.publish('room', 'in a call'), {
      code: 'UNAUTHENTICATED',
      message: /another user/,
    });
    await client.outbox({ storage: memoryStorage() }).publish('room', 'in the outbox');
    gateway.expired.add(token);
    token = other;
    gateway.isReachable = true;
    await pass(30);
    await call;
    assert.deepEqual([gateway.stored, client.reported.at(-1)], [[], 'UNAUTHENTICATED']);
    token = jwt('ada');
    await pass(15);
    assert.deepEqual([gateway.stored, client.reported.at(-1)], [['ada: in the outbox'], 'online']);
  });
}

test('after renewToken has found another user, the first one reads and writes nothing', async (t) => {
  const { gateway, clientWith, pass } = startGateway(t);
  let token = jwt('ada');
  const client = clientWith({ token: () => token });
  const ended = assert.rejects(client.subscribe('private').next(), { code: 'UNAUTHENTICATED' });
  await pass(1);
  token = jwt('bob');
  await assert.rejects(client.renewToken(), { code: 'UNAUTHENTICATED' });
  await ended;
  await assert.rejects(client.publish('room', 'typed by Bob'), { code: 'UNAUTHENTICATED' });
  assert.deepEqual([gateway.stored, gateway.sockets.map(({ readyState }) => readyState)], [[], [3]]);
});

test('users who share a device and the name of an outbox neither see nor send the messages of the other', async (t) => {
  const { gateway, clientWith, pass } = startGateway(t);
  const storage = memoryStorage();
  const visit = async (options, text) => {
    const client = clientWith(options);
    const outbox = client.outbox({ storage });
    if (text) await outbox.publish('room', text);
    const waiting = await bodiesIn(outbox);
    await pass(1);
    client.close();
    return waiting;
  };
  gateway.isReachable = false;
  await visit({ token: async () => jwt('åda/1') }, 'with a token');
  await visit({ token: noBackend, subject: 'åda/1' }, 'before a token');
  assert.deepEqual(await visit({ token: jwt('bob') }, 'by Bob'), ['by Bob']);
  assert.deepEqual(await visit({ token: noBackend, subject: 'åda/1' }), ['with a token', 'before a token']);
  gateway.isReachable = true;
  await visit({ token: () => jwt('bob'), subject: 'åda/1' });
  assert.deepEqual(gateway.stored, []);
  await visit({ token: () => jwt('bob') });
  assert.deepEqual(gateway.stored, ['bob: by Bob']);
  await visit({ token: () => jwt('åda/1') });
  assert.deepEqual(gateway.stored, ['bob: by Bob', 'åda/1: with a token', 'åda/1: before a token']);
});

test('an outbox tells apart users of two issuers with the same sub, and sends what release 0.4.0 stored', async (t) => {
  const { gateway, clientWith, pass } = startGateway(t);
  const storage = memoryStorage();
  const visit = async (options, text) => {
    const client = clientWith(options);
    const outbox = client.outbox({ storage });
    if (text) await outbox.publish('room', text);
    await pass(1);
    client.close();
    return bodiesIn(outbox);
  };
  const staff = { token: async () => jwt('1001', { iss: 'https://staff/' }) };
  gateway.isReachable = false;
  await visit(staff, 'a');
  await visit({ ...staff, subject: '1001' }, 'b');
  await visit({ token: noBackend, subject: '1001', issuer: 'https://staff/' }, 'c');
  assert.deepEqual(await visit({ token: noBackend, subject: '1001' }), ['a', 'b', 'c']);
  assert.deepEqual(await visit({ token: noBackend, subject: '1001', issuer: 'customers' }), []);
  gateway.isReachable = true;
  for (const iss of ['customers', undefined]) {
    for (const subject of ['1001', undefined]) {
      assert.deepEqual(await visit({ token: async () => jwt('1001', { iss }), subject }), []);
    }
  }
  assert.deepEqual(gateway.stored, []);
  const old = JSON.stringify({ topic: 'room', body: 'old', idempotencyKey: 'k' });
  await storage.setItem('grapevine-outbox/0000000000000001@1001/k', old);
  await visit(staff);
  assert.deepEqual(gateway.stored, ['1001: old', '1001: a', '1001: b', '1001: c']);
});

test('an outbox stores a message although the function for tokens does not return, and sends it later', async (t) => {
  const { gateway, clientWith, pass } = startGateway(t);
  const token = Promise.withResolvers();
  const outbox = clientWith({ token: () => token.promise }).outbox({ storage: memoryStorage() });
  await Promise.all([outbox.publish('room', 'early'), pass(2)]);
  token.resolve(jwt('ada'));
  await pass(1);
  assert.deepEqual(gateway.stored, ['ada: early']);
});

test('with the option subject, an outbox waits for such a function once, not for each message', async (t) => {
  const { clientWith, pass } = startGateway(t);
  const outbox = clientWith({ token: () => new Promise(() => {}), subject: 'ada' }).outbox({
    storage: memoryStorage(),
  });
  const stored = [];
  for (const body of 'abcde') void outbox.publish('room', body).then(() => stored.push(body));
  await pass(2);
  assert.equal(stored.join(''), 'abcde');
});

test('watchToken reports other permissions, a sign-in and another user, but no plain renewal', async (t) => {
  const { gateway, clientWith } = startGateway(t);
  let token = null;
  const client = clientWith({ token: () => token });
  let changes = 0;
  client.watchToken(() => changes++);
  const changesAfter = async (next) => {
    token = next;
    changes = 0;
    await client.renewToken().catch(() => undefined);
    return changes;
  };
  await assert.rejects(client.messages('room'), { message: 'There is no token.' });
  assert.equal(await changesAfter(jwt('ada', { exp: 1 })), 1);
  assert.equal(await changesAfter(jwt('ada', { exp: 2 })), 0);
  assert.equal(await changesAfter(jwt('ada', { rooms: ['new'] })), 1);
  gateway.expired.add(token);
  await assert.rejects(client.messages('room'), { code: 'UNAUTHENTICATED' });
  assert.equal(await changesAfter(jwt('ada', { rooms: ['new'] })), 1);
  assert.equal(await changesAfter(jwt('bob')), 1);
  assert.equal(await changesAfter(jwt('bob')), 0);
});

test('a listener that reads again causes no loop while every new token is refused', async (t) => {
  const { gateway, clientWith, pass } = startGateway(t);
  let issued = 0;
  let isBanned = true;
  const token = () => {
    const next = jwt('ada', { uti: ++issued });
    if (isBanned && issued < 50) gateway.expired.add(next);
    return next;
  };
  const client = clientWith({ token });
  let changes = 0;
  const read = () => client.messages('room').catch(() => undefined);
  client.watchToken(() => void (++changes && read()));
  for (let i = 0; i < 2; i++) await Promise.all([read(), pass(1)]);
  assert.ok(issued <= 6, `${issued} tokens`);
  isBanned = false;
  changes = 0;
  await Promise.all([read(), pass(1)]);
  assert.equal(changes, 1);
});

for (const [kind, seconds, outcomes] of [
  ['a revocation', 0, ['sent', 'sent']],
  ['a ban', 3_600, ['REVOKED', 'REVOKED']],
]) {
  test(`after ${kind} of the user, a client tries a token of a later second`, async (t) => {
    const { gateway, clientWith, pass } = startGateway(t);
    const nowSeconds = () => Math.floor(Date.now() / 1_000);
    const lastRevokedSecond = nowSeconds() + seconds;
    const token = t.mock.fn(() => {
      const next = jwt('ada');
      if (nowSeconds() <= lastRevokedSecond) gateway.revoked.add(next);
      return next;
    });
    const client = clientWith({ token });
    const calls = [client.messages('room'), client.publish('room', 'Hello')].map((call) =>
      call.then(
        () => 'sent',
        ({ code }) => code,
      ),
    );
    await pass(5);
    assert.deepEqual([await Promise.all(calls), token.mock.callCount()], [outcomes, 2]);
  });
}

test('calls that give up within a second still replace a revoked token', async (t) => {
  const { gateway, clientWith, pass } = startGateway(t);
  const revoked = jwt('ada');
  gateway.revoked.add(revoked);
  const tokens = [revoked];
  const client = clientWith({ token: () => tokens.pop() ?? jwt('ada') });
  for (const body of ['first', 'second']) {
    const deadline = new AbortController();
    setTimeout(() => deadline.abort(), 500);
    client.publish('room', body, { signal: deadline.signal }).catch(() => undefined);
    await pass(2);
  }
  assert.deepEqual(gateway.stored, ['ada: second']);
});

test('without a storage, an outbox is empty and says why it takes nothing', async (t) => {
  const outbox = startGateway(t)
    .clientWith({ token: jwt('ada') })
    .outbox();
  assert.equal(await outbox.size(), 0);
  await assert.rejects(outbox.publish('room', 'Hello'), { name: 'TypeError', message: /Pass a storage/ });
});

test('says what came in the place of a token, without quoting it', async () => {
  for (const [value, found] of [
    ['Bearer secret', '"Bearer" before it'],
    [{ token: 'secret' }, 'a value of type object'],
    ['{"token":"secret"}', 'JSON'],
    ['<!doctype html>', 'HTML'],
    ['top secret', 'invalid characters'],
  ]) {
    const expected = { code: 'UNAUTHENTICATED', message: `Expected only a token. Found ${found}.` };
    await assert.rejects(new Credentials(() => value).token(), expected);
  }
});

test('the failure of a forgotten request for a token does not reach the next user', async () => {
  for (const fail of [noBackend, async () => '']) {
    const sources = [fail, async () => jwt('bob')];
    const credentials = new Credentials(() => sources.shift()());
    const earlier = credentials.token();
    credentials.forget();
    await Promise.all([earlier, credentials.token()]);
    assert.equal(credentials.subject, 'bob');
  }
});

test('a token is never used if it was forgotten during its request, however often that happens', async () => {
  for (const times of [1, 2, 3, Infinity]) {
    let calls = 0;
    const credentials = new Credentials(async () => {
      if (++calls > times) return jwt('bob');
      credentials.forget();
      return jwt('ada');
    });
    const outcome = await credentials.token().then(
      () => credentials.subject,
      ({ code }) => code,
    );
    assert.equal(outcome, times === Infinity ? 'CONNECTION_FAILED' : 'bob');
  }
});
