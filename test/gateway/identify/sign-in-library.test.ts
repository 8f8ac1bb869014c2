import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { memoryStorage } from '@grapevine/client/publishing/memory-storage.fixture.ts';
import { CookieJar } from '../../fixtures/cookie-jar.ts';
import { startOpenIdProvider } from '../../fixtures/servers/openid-provider.ts';
import { until } from '../../fixtures/until.ts';
import { type RunningGateway, startRunningGateway } from '../support/running-gateway.ts';

const publicUrl = 'https://chat.example.org';
const resources = new AsyncDisposableStack();
let gateway: RunningGateway;

before(async () => {
  const provider = resources.use(await startOpenIdProvider(publicUrl));
  const id = { issuer: provider.url, audience: 'api', claims: { everyone: ['messages:post'] } };
  const starting = startRunningGateway({ auth: { issuers: { id }, signIn: provider.signIn } });
  gateway = resources.adopt(await starting, (one) => one.stop());
  gateway.mobile.respondWith((request, response) => {
    request.resume().once('end', () => response.end(JSON.stringify({ results: [{ id: 'a', heldBy: 1 }] })));
  });
});
after(() => resources.disposeAsync());

const clientOf = (jar, options = {}) =>
  resources.adopt(connect({ url: gateway.url, fetch: jar.fetch, ...options }), (one) => one.close());

/** The principals as whom a text was published. */
const authorsOf = (text) =>
  gateway.mobile.received
    .filter(({ body }) => body.includes(text))
    .map(({ headers }) => gateway.identities.verify(headers['grapevine-identity']).subject);

test('a client without a token follows the session: absent, begun, expired, renewed, signed out', async () => {
  const jar = new CookieJar(gateway.url, publicUrl);
  const [users, states] = [[], []];
  const grapevine = clientOf(jar, { onConnection: (error) => states.push(error?.code) });
  grapevine.session.watch((user) => users.push(user?.id));
  assert.equal(await grapevine.session.user(), undefined);
  await assert.rejects(grapevine.publish('a', 'early'), { code: 'SIGNED_OUT' });
  await assert.rejects(grapevine.outbox({ storage: memoryStorage() }).publish('a', 'early'), { code: 'SIGNED_OUT' });

  await jar.signIn('ada');
  await grapevine.publish('a', 'first');
  assert.deepEqual(authorsOf('first'), ['id:ada']);
  gateway.clock.advance(8 * 3_600_000);
  await assert.rejects(grapevine.publish('a', 'late'), { code: 'SIGNED_OUT', message: /expired/ });
  await jar.signIn('ada');
  await grapevine.publish('a', 'second');
  await grapevine.session.signOut();
  await assert.rejects(grapevine.publish('a', 'late'), { code: 'SIGNED_OUT' });
  assert.deepEqual(users, [undefined, 'id:ada', undefined, 'id:ada', undefined]);
  assert.deepEqual(states, ['SIGNED_OUT', undefined, 'SIGNED_OUT']);
});

test('the client of an earlier user does not sign out the next one', async () => {
  const jar = new CookieJar(gateway.url, publicUrl);
  await jar.signIn('ada');
  const ada = clientOf(jar);
  await ada.session.user();
  await jar.signIn('bob');
  await assert.rejects(ada.session.signOut(), { code: 'SIGNED_OUT' });
  assert.equal(await ada.session.user(), undefined);
  assert.equal((await clientOf(jar).session.user()).id, 'id:bob');
});

test('an outbox sends the messages of a user only as that user', async () => {
  const jar = new CookieJar(gateway.url, publicUrl);
  const storage = memoryStorage();
  await jar.signIn('ada');
  const errors = [];
  const ada = clientOf(jar, { onConnection: (error) => errors.push(error) });
  await ada.publish('a', 'before');
  await jar.signIn('bob');
  await ada.outbox({ storage }).publish('a', 'by Ada');
  await until(() => /Another user/.test(errors.at(-1)?.message));
  ada.close();

  const ofBob = clientOf(jar).outbox({ storage });
  await ofBob.publish('a', 'by Bob');
  await ofBob.flushed();
  assert.deepEqual([authorsOf('by Ada'), authorsOf('by Bob')], [[], ['id:bob']]);
  await jar.signIn('ada');
  await clientOf(jar).outbox({ storage }).flushed();
  assert.deepEqual(authorsOf('by Ada'), ['id:ada']);
});

test('a missing token is an error if the gateway has no sign-in, or the option is there', async () => {
  const plain = resources.adopt(await startRunningGateway(), (one) => one.stop());
  await assert.rejects(connect({ url: plain.url }).topics(), { code: 'UNAUTHENTICATED', message: /has no sign-in/ });
  await assert.rejects(connect({ url: gateway.url, token: undefined }).topics(), { message: 'There is no token.' });
});
