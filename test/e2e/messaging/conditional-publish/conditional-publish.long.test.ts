/** Conditional publishes in every API. Who may make them is tested in `../../auth/matrix/`. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { Code, ConnectError, createClient } from '@connectrpc/connect';
import { createGrpcTransport, Http2SessionManager } from '@connectrpc/connect-node';
import { ErrorDetailSchema } from '@grapevine/bff-service/generated/grapevine/v1/error_pb.ts';
import { Messages } from '@grapevine/bff-service/generated/grapevine/v1/messages_pb.ts';
import { connect, type Grapevine, userKey } from '@grapevine/client/connect.ts';
import { encryption } from '@grapevine/client/encryption/encryption.ts';
import { decodeToken, encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { runCommand } from '../../../../cli/src/commands/command.fixture.ts';
import { withoutRateLimits } from '../../../bench/publish-path/default-cluster.ts';
import { codeBlocks } from '../../../fixtures/code-blocks.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { tokenOf } from '../../auth/revocation/credentials.ts';
import { errorOf, request } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;
let token: string;
let service: Grapevine;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  const environment = { ...withoutRateLimits, GRAPEVINE_NODE__MAX_BODY_BYTES: `${1024 * 1024}` };
  cluster = resources.adopt(await startCluster({ dataDir, single: true, nodes: 3, environment }), stopCluster);
  token = cluster.tokens.operator;
  service = clientWith(token);
});

const clientWith = (own, more) =>
  resources.adopt(connect({ url: cluster.gateway, token: own, ...more }), (client) => client.close());
const endUser = async (name, more = '') =>
  clientWith(await tokenOf(cluster.dataDir, name, { scope: `messages:read:open/* messages:post:open/* ${more}` }));
const newTopic = () => `open/${randomUUID()}`;
const historyOf = async (topic, key) => (await service.messages(topic, { first: 100, filter: { key } })).messages;
const post = (topic, json, headers = { 'idempotency-key': randomUUID() }) =>
  request(`${cluster.gateway}/mobile/v1/topics/${encodeURIComponent(topic)}/state`, { token, json, headers });

test('a message replaces only the one that it names, and gets the next version', async () => {
  const topic = newTopic();
  const first = await service.publishIf(topic, 'one', { key: 'card', newest: null });
  assert.deepEqual([first.heldBy, first.idMayChange], [2, false]);
  await assert.rejects(service.publishIf(topic, 'lost', { key: 'card', newest: null }), { code: 'KEY_CHANGED' });
  const second = await service.publishIf(topic, 'two', { key: 'card', newest: first.id });
  await assert.rejects(service.publishIf(topic, 'lost', { key: 'card', newest: first.id }), {
    code: 'KEY_CHANGED',
    key: 'card',
    retryable: false,
  });
  await assert.rejects(service.publishIf(topic, 'lost', { key: 'other', newest: second.id }), { code: 'KEY_CHANGED' });
  await service.publishIf(topic, '', { key: 'card', newest: second.id });
  await service.publishIf(topic, 'again', { key: 'card', newest: null, headers: { 'grapevine-version': '77' } });
  const history = (await historyOf(topic, 'card')).map(
    ({ body, headers }) => `${headers['grapevine-version']} ${body}`,
  );
  assert.deepEqual(history, ['1 one', '2 two', '3 ', '4 again']);
});

test('the topics . and .. have conditions too', async () => {
  for (const topic of ['.', '..']) {
    const { id } = await service.publishIf(topic, 'text', { key: 'card', newest: null });
    assert.equal((await service.message(id)).topic, topic);
  }
});

test('a retry returns its message, although the key and the schema have changed', async () => {
  const topic = newTopic();
  const options = { key: 'card', newest: null, idempotencyKey: ' schön\n' };
  const { id } = await service.publishIf(topic, 'one', options);
  await service.update(topic, 'card', () => 'two');
  const path = `${cluster.gateway}/mobile/v1/schemas/${encodeURIComponent(topic)}?acks=3`;
  assert.equal(errorOf(await request(path, { method: 'PUT', token, json: { schema: { type: 'number' } } })), undefined);
  assert.equal((await service.publishIf(topic, 'one', options)).id, id);
  await assert.rejects(
    service.update(topic, 'card', () => 'three'),
    { code: 'SCHEMA_MISMATCH' },
  );
  assert.equal((await historyOf(topic, 'card')).length, 2);
});

test("an end user's retry returns its message, although a cron job has taken the key", async () => {
  const [topic, ada] = [newTopic(), await endUser('ada', 'messages:share:open/*')];
  const options = { key: 'card', newest: null, idempotencyKey: randomUUID() };
  const { id } = await ada.publishIf(topic, 'mine', options);
  const cron = await service.publish(topic, 'job', { key: 'card', cron: '0 0 1 1 *', acks: 3 });
  assert.equal((await ada.publishIf(topic, 'mine', options)).id, id);
  await assert.rejects(ada.publishIf(topic, 'lost', { key: 'card', newest: cron.id }), { code: 'FORBIDDEN' });
});

test('a message that claims to repeat a missing dead letter is stored without that claim', async () => {
  const topic = newTopic();
  const headers = { 'grapevine-group': 'mail', 'grapevine-job-author': 'ada' };
  const json = { key: 'card', body: 'text', newest: null, headers };
  assert.equal(errorOf(await post(topic, json, { 'idempotency-key': `redrive-${'0'.repeat(64)}` })), undefined);
  await service.update(topic, 'card', (old) => old?.headers['grapevine-job-author'] ?? 'no claim');
  assert.equal((await historyOf(topic, 'card')).at(-1).body, 'no claim');
});

test('of calls with one idempotency key, only the first is stored, and those for other keys fail', async () => {
  const topic = newTopic();
  const options = { newest: null, idempotencyKey: randomUUID() };
  const results = await Promise.allSettled(
    ['a', 'b', 'c', 'd'].map((key) => service.publishIf(topic, key, { ...options, key })),
  );
  const codes = results.map(({ reason }) => reason?.code ?? 'stored').sort();
  assert.deepEqual(codes, ['INVALID_ARGUMENT', 'INVALID_ARGUMENT', 'INVALID_ARGUMENT', 'stored']);
  assert.equal((await service.count(topic)).count, 1);
});

test('the idempotency key of a plain publish to another topic is refused, without naming that topic', async () => {
  const [other, topic, idempotencyKey] = [newTopic(), newTopic(), randomUUID()];
  await service.publish(other, 'plain', { key: 'card', idempotencyKey, acks: 3 });
  const error = await service.publishIf(topic, 'lost', { key: 'card', newest: null, idempotencyKey }).catch((e) => e);
  assert.deepEqual([error.code, error.message.includes(other)], ['INVALID_ARGUMENT', false]);
});

test('a refused call stays refused when its key has ended, or its message is the newest again', async () => {
  const topic = newTopic();
  const first = await service.publishIf(topic, 'one', { key: 'card', newest: null });
  const second = await service.publishIf(topic, 'two', { key: 'card', newest: first.id });
  const attempt = (newest) => service.publishIf(topic, 'late', { key: 'card', newest, idempotencyKey: topic });
  for (const newest of [null, first.id]) await assert.rejects(attempt(newest), { code: 'KEY_CHANGED' });
  await service.erase(second.id, { acks: 3 });
  await assert.rejects(attempt(first.id), { code: 'KEY_CHANGED', message: /new idempotency key/ });
  const ended = await service.publishIf(topic, '', { key: 'card', newest: first.id });
  await assert.rejects(attempt(null), { code: 'KEY_CHANGED', message: /new idempotency key/ });
  await attempt(ended.id);
});

test('a plain publish and an erasure change what is newest', async () => {
  const topic = newTopic();
  const first = await service.publishIf(topic, 'one', { key: 'card', newest: null });
  const plain = await service.publish(topic, 'plain', { key: 'card', acks: 3 });
  await assert.rejects(service.publishIf(topic, 'lost', { key: 'card', newest: first.id }), { code: 'KEY_CHANGED' });
  await service.erase(plain.id, { acks: 3 });
  await service.update(topic, 'card', (old) => `${old.body} more`);
  assert.equal((await historyOf(topic, 'card')).at(-1).body, 'one more');
});

test('a full queue refuses the message', async () => {
  const topic = newTopic();
  await service.queue(topic).define({ maxDepth: 1 });
  assert.equal((await post(topic, { key: 'a', body: 'job', newest: null })).status, 201);
  assert.equal(errorOf(await post(topic, { key: 'b', body: 'job', newest: null }))?.code, 'QUEUE_FULL');
});

test('large messages take several plans, and one that fits into none is refused', async () => {
  const topic = newTopic();
  const publish = (key, length) => service.publishIf(topic, 'x'.repeat(length), { key, newest: null });
  await Promise.all(['a', 'b', 'c'].map((key) => publish(key, 700_000)));
  await assert.rejects(publish('d', 1024 * 1024), { code: 'PAYLOAD_TOO_LARGE' });
  assert.equal((await service.count(topic)).count, 3);
});

test('concurrent updates lose nothing', async () => {
  const topic = newTopic();
  const clients = Array.from({ length: 6 }, () => clientWith(token));
  await Promise.all(
    clients.map(async (client) => {
      for (let i = 0; i < 3; i++) await client.update(topic, 'lamp', async (old) => (old?.body ?? 0) + 1);
    }),
  );
  await service.update(topic, 'lamp', (old) => (old?.body ?? 0) + 1);
  const bodies = (await historyOf(topic, 'lamp')).map(({ body }) => body);
  assert.deepEqual(
    bodies,
    Array.from({ length: 19 }, (_, i) => i + 1),
  );
});

test('update finds the stored key of an end user', async () => {
  const [topic, ada] = [newTopic(), await endUser('ada')];
  await service.publish(topic, 100, { key: 'visits', acks: 3 });
  const increase = (old) => (old?.body ?? 0) + 1;
  for (const key of ['visits', 'visits', userKey('ada', 'visits')]) await ada.update(topic, key, increase);
  const { messages } = await ada.state(topic);
  assert.deepEqual(Object.fromEntries(messages.entries().map(([key, { body }]) => [key, body])), {
    visits: 100,
    '~ada~visits': 3,
  });
});

test('of two end users who race for a shared key, exactly one wins', async () => {
  const topic = newTopic();
  const race = async (pair) => {
    const names = [`ada-${pair}`, `bob-${pair}`];
    const users = await Promise.all(names.map((name) => endUser(name, 'messages:share:open/*')));
    const results = await Promise.allSettled(
      users.map((user) => user.publishIf(topic, 'mine', { key: `${pair}`, newest: null })),
    );
    assert.deepEqual(results.map(({ reason }) => reason?.code ?? 'won').sort(), ['KEY_CHANGED', 'won']);
    const winner = results.findIndex(({ status }) => status === 'fulfilled');
    // The loser's next read shows the winner.
    const { messages } = await users[1 - winner].messages(topic, { filter: { key: `${pair}` } });
    assert.deepEqual(
      messages.map(({ author }) => author),
      [names[winner]],
    );
  };
  for (let first = 0; first < 100; first += 20)
    await Promise.all(Array.from({ length: 20 }, (_, i) => race(first + i)));
});

test('update opens and seals messages, and never replaces one that it cannot open', async () => {
  const topic = newTopic();
  const withKey = (byte) =>
    clientWith(token, {
      encryption: encryption({ topics: [topic], keys: { k: new Uint8Array(32).fill(byte) }, keyId: 'k' }),
    });
  const client = withKey(1);
  for (let i = 0; i < 2; i++) await client.update(topic, 'secret', (old) => ({ count: (old?.body.count ?? 0) + 1 }));
  await assert.rejects(
    withKey(2).update(topic, 'secret', (old) => old?.body ?? 'new'),
    { name: 'DecryptionFailed' },
  );
  assert.deepEqual((await client.state(topic)).messages.get('secret').body, { count: 2 });
  assert.doesNotMatch((await historyOf(topic, 'secret')).at(-1).body, /count/);
});

test("the guide's accounts are never overdrawn, and its read models follow them", async () => {
  const code = codeBlocks('docs/how-to/patterns.md#event-sourcing-and-cqrs', 'js').join('\n');
  const { deposit, withdraw, followBalances } = await import(`data:text/javascript,${encodeURIComponent(code)}`);
  const over = new AbortController();
  const [early, late] = [new Map(), new Map()];
  const following = [followBalances(clientWith(token), early, over.signal)];
  await deposit(service, 'ada', 500);
  await until('the deposit is shown', () => early.get('ada')?.cents === 500);
  const clients = Array.from({ length: 8 }, () => clientWith(token));
  for (const client of clients)
    await until('the client sees it', async () => (await client.state('accounts')).messages.size);
  const results = await Promise.allSettled(clients.map((client) => withdraw(client, 'ada', 150)));
  const refusals = results.flatMap(({ reason }) => reason?.message ?? []);
  assert.deepEqual(refusals, Array(5).fill('The balance is too low.'));
  // The first history comes from a node that lacks the later events.
  const stale = [{ ...(await service.messages('accounts', { first: 2 })), hasNextPage: false }];
  await until('the service sees all events', async () => (await historyOf('accounts', 'ada')).length === 4);
  const behind = {
    state: (...args) => service.state(...args),
    messages: async (...args) => stale.pop() ?? service.messages(...args),
  };
  following.push(followBalances(behind, late, over.signal));
  for (const balances of [early, late]) {
    await until('the read model has all events', () => balances.get('ada')?.version === 4);
    assert.equal(balances.get('ada').cents, 50);
  }
  over.abort();
  await Promise.all(following);
});

test('REST names what a request lacks, and refuses acks', async () => {
  const topic = newTopic();
  const valid = { key: 'card', body: 'text', newest: null };
  const many = Object.fromEntries(Array.from({ length: 32 }, (_, i) => [`h${i}`, '']));
  const cases = [
    [{ ...valid, newest: '' }, /newest/],
    [{ ...valid, key: undefined }, /key/],
    [{ ...valid, acks: 2 }, /acks/],
    [{ ...valid, headers: many }, /31 headers/],
    [{ ...valid, idempotencyKey: 'another' }, /idempotencyKey/],
    [valid, /idempotency-key/, {}],
  ];
  for (const [json, cause, headers] of cases) {
    const error = errorOf(await post(topic, json, headers));
    assert.equal(error?.code, 'INVALID_ARGUMENT');
    assert.match(error.message, cause);
  }
  const withAcks = `${cluster.gateway}/mobile/v1/topics/${encodeURIComponent(topic)}/state?acks=3`;
  const refused = await request(withAcks, { token, json: { ...valid, idempotencyKey: randomUUID() } });
  assert.match(errorOf(refused)?.message ?? 'stored', /acks/);
  assert.equal((await post(topic, { ...valid, newest: undefined })).body.version, 1);
  const { status, body } = await post(topic, valid);
  assert.deepEqual([status, body.code, body.key, typeof body.consistencyToken], [409, 'KEY_CHANGED', 'card', 'string']);
});

test('GraphQL returns the message as it is stored', async () => {
  const topic = newTopic();
  const query = `mutation ($input: PublishInput!, $newest: ID) {
    publishIf(input: $input, newest: $newest) { message { id key headers } } }`;
  const send = async (more, newest) => {
    const input = { topic, key: 'card', body: 'text', idempotencyKey: randomUUID(), ...more };
    return (await request(`${cluster.gateway}/web/graphql`, { token, json: { query, variables: { input, newest } } }))
      .body;
  };
  const first = await send({ idempotencyKey: topic, headers: { a: 'b' } });
  assert.deepEqual(first.data.publishIf.message.headers, { a: 'b', 'grapevine-version': '1' });
  assert.deepEqual(await send({ idempotencyKey: topic }), first);
  const { code, key, consistencyToken } = (await send({}, null)).errors[0].extensions;
  assert.deepEqual([code, key, typeof consistencyToken], ['KEY_CHANGED', 'card', 'string']);
  const { id } = first.data.publishIf.message;
  assert.match((await send({ acks: 2 }, id)).errors[0].message, /acks/);
  assert.equal((await send({}, id)).data.publishIf.message.headers['grapevine-version'], '2');
});

test('gRPC aborts, with a token that shows the newest message', async () => {
  const sessionManager = resources.adopt(new Http2SessionManager(cluster.gateway), (one) => one.abort());
  const client = createClient(Messages, createGrpcTransport({ baseUrl: cluster.gateway, sessionManager }));
  const [topic, options] = [newTopic(), { headers: { authorization: `Bearer ${token}` } }];
  const send = (newestId) =>
    client.publishIf(
      { message: { topic, key: 'card', body: 'text', idempotencyKey: randomUUID() }, newestId },
      options,
    );
  const { published } = await send('');
  const error = ConnectError.from(await send('').catch((thrown) => thrown));
  const [{ code, key, consistencyToken }] = error.findDetails(ErrorDetailSchema);
  assert.deepEqual([error.code, code, key], [Code.Aborted, 'KEY_CHANGED', 'card']);
  const { messages } = await client.list({ topic, key, newestPerKey: true, consistencyToken }, options);
  assert.equal(messages[0].id, published.id);
  await send(published.id);
});

test('in every API, a condition waits for what its consistency token covers', async () => {
  const consistencyToken = encodeToken(new Map([['ab'.repeat(16), 1]]));
  const topic = newTopic();
  const input = { topic, key: 'card', body: 'text', idempotencyKey: randomUUID() };
  const headers = { 'idempotency-key': randomUUID(), 'grapevine-consistency': consistencyToken };
  const query = `mutation ($input: PublishInput!, $consistencyToken: String) {
    publishIf(input: $input, consistencyToken: $consistencyToken) { heldBy } }`;
  const graphql = async (variables, headers) =>
    (await request(`${cluster.gateway}/web/graphql`, { token, json: { query, variables }, headers })).body.errors?.[0]
      .extensions.code;
  const sessionManager = resources.adopt(new Http2SessionManager(cluster.gateway), (one) => one.abort());
  const client = createClient(Messages, createGrpcTransport({ baseUrl: cluster.gateway, sessionManager }));
  const codes = await Promise.all([
    post(topic, { key: 'card', body: 'text' }, headers).then((response) => errorOf(response)?.code),
    graphql({ input, consistencyToken }, {}),
    graphql({ input }, { 'grapevine-consistency': consistencyToken }),
    client
      .publishIf({ message: input, consistencyToken }, { headers: { authorization: `Bearer ${token}` } })
      .catch((error) => ConnectError.from(error).findDetails(ErrorDetailSchema)[0].code),
  ]);
  assert.deepEqual(codes, Array(4).fill('NOT_YET'));
});

test('the library sends the token of its own writes with a condition, and not that of its reads', async () => {
  const [topic, sent] = [newTopic(), []];
  const client = clientWith(token, {
    fetch(url, init) {
      if (url.endsWith('/state')) sent.push(init.headers['grapevine-consistency']);
      return fetch(url, init);
    },
  });
  await client.update(topic, 'first', () => 'text');
  const { id } = await client.publish(topic, 'plain', { key: 'card' });
  await client.publishIf(topic, 'next', { key: 'card', newest: id });
  const { origin, seq } = (await request(`${cluster.gateway}/mobile/v1/messages/${id}`, { token })).body;
  assert.equal(sent[0], undefined);
  assert.ok(decodeToken(sent.at(-1)).get(origin) > seq);
});

test('the command line prints the id, or fails with the code', async () => {
  const topic = newTopic();
  const publish = (...more) =>
    runCommand(['publish', topic, 'text', '--url', cluster.gateway, '--token', token, ...more]);
  const first = await publish('--key', 'card', '--if-newest', 'none');
  const refused = await publish('--key', 'card', '--if-newest', 'none');
  assert.match(refused.stderr, /"card" exists.*\[KEY_CHANGED\]/s);
  const receipt = join(cluster.dataDir, 'receipt.json');
  const second = await publish('--key', 'card', '--if-newest', first.stdout.trim(), '--receipt', receipt);
  assert.deepEqual([first.code, refused.code, second.code], [0, 1, 0], second.stderr);
  assert.match((await publish('--if-newest', 'none')).stderr, /needs --key/);
});
