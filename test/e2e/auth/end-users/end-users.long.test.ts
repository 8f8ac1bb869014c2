/** The keys, jobs and erasures of end users, in every API. Who may call what at all is tested in `../matrix/`. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { createGrpcTransport, Http2SessionManager } from '@connectrpc/connect-node';
import { connect, type Grapevine, userKey } from '@grapevine/client/connect.ts';
import { memoryStorage } from '@grapevine/client/publishing/memory-storage.fixture.ts';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { draftSchema } from '@grapevine/shared/contracts/messages/message.ts';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { readIdentityKey } from '../../../fixtures/key-files.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { errorOf, request } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { grapevine } from '../../command.ts';
import { type Operation, publishedOperations } from '../../messaging/ways/published-operations.ts';
import { nodeApis, untilRootsEqual } from '../../node-api.ts';
import { tokenOf as signedToken } from '../revocation/credentials.ts';

const uses = {
  publishes: {
    GraphQL: 'publish publishBatch',
    REST: 'publish sendOutbox',
    gRPC: 'Messages/Publish Messages/PublishStream',
  },
  erases: { GraphQL: 'eraseMessage', REST: 'eraseMessage' },
  signals: { GraphQL: 'signal join', REST: 'signal join leave', gRPC: 'Presence/SendSignal Presence/Join' },
  readsSchemas: { GraphQL: 'checkMessage messageSchema messageSchemas', REST: 'checkMessage getSchema listSchemas' },
  readsJobs: { GraphQL: 'job jobUpdates', REST: 'getJob', gRPC: 'Queues/GetJob Queues/WatchJobs' },
  cancelsJobs: { GraphQL: 'cancelJob', REST: 'cancelJob', gRPC: 'Queues/CancelJob' },
};

/** Some are patterns, contain separators or their escapes, or begin like another. */
const principals = ['*', 'a', 'a/b', 'auth0|1', 'auth0|12', 'a~b', 'a%7Eb', '~', 'Zoë 李'];
const member = 'messages:read:rooms/* messages:post:rooms/*';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;
let operations: ReadonlyMap<string, Operation>;
let operator: Grapevine;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  cluster = resources.adopt(await startCluster({ dataDir, single: true, nodes: 2 }), stopCluster);
  const sessionManager = resources.adopt(new Http2SessionManager(cluster.gateway), (one) => one.abort());
  const grpc = createGrpcTransport({ baseUrl: cluster.gateway, sessionManager });
  operations = await publishedOperations(cluster.gateway, grpc);
  operator = clientWith(cluster.tokens.operator);
});

const namesOf = (use) =>
  Object.entries(use).flatMap(([api, names]) => names.split(/\s+/).map((name) => `${api} ${name}`));
const newRoom = () => `rooms/${randomUUID()}`;
const clientWith = (token) => resources.adopt(connect({ url: cluster.gateway, token }), (one) => one.close());

const tokenOf = (subject, scope = member) => signedToken(cluster.dataDir, subject, { scope });

/** Calls an operation with valid arguments, of which `values` replace some. */
function call(name, token, values = {}) {
  const names = { topic: 'rooms/a', pattern: 'rooms/a', group: 'rooms/a', name: 'rooms/a', node: 'node-1' };
  const others = { id: 'f'.repeat(64), session: 'tab', schema: {}, from: '2030-01-01T00:00:00Z', body: '"text"' };
  return operations.get(name)(token, { ...names, ...others, idempotencyKey: randomUUID(), ...values });
}

/** The messages of a topic, after checking that both nodes show the same ones. */
async function stored(topic) {
  const nodes = nodeApis(cluster);
  await untilRootsEqual(nodes);
  const [first, second] = await Promise.all(nodes.map((node) => node.topic(topic)));
  assert.deepEqual(first, second);
  return first;
}

test('every field of a message has a rule for end users', () => {
  const fields = ['topic', 'body', 'contentType', 'key', 'headers', 'idempotencyKey'];
  assert.deepEqual(Object.keys(draftSchema.shape), fields, 'decide in draftAs whether end users may set a new field');
});

test('it reads the schemas of its own topics only', async () => {
  const token = await tokenOf('*', 'messages:post:forms/own');
  for (const pattern of ['forms/own', 'forms/other']) {
    assert.equal(await call('REST setSchema', cluster.tokens.operator, { pattern }), 'ok');
  }
  await untilRootsEqual(nodeApis(cluster));
  for (const name of namesOf(uses.readsSchemas)) {
    assert.equal(await call(name, token, { pattern: 'forms/own' }), 'ok', name);
  }
  assert.equal(await call('REST getSchema', token, { pattern: 'forms/other' }), 'NOT_FOUND');
  const { body } = await request(`${cluster.gateway}/mobile/v1/schemas`, { token });
  assert.deepEqual(
    body.items.map(({ pattern }) => pattern),
    ['forms/own'],
  );
});

test('it reads its own jobs, and learns nothing about those of others', async () => {
  const group = newRoom();
  const [own, other] = await Promise.all(['auth0|1', 'auth0|12'].map((one) => tokenOf(one, 'messages:post:rooms/*')));
  const { id } = await clientWith(own).publish(group, 'mine');
  for (const name of namesOf(uses.readsJobs))
    assert.equal(await call(name, own, { group, id, ids: name.startsWith('gRPC') ? [id] : id }), 'ok', name);
  const reader = await tokenOf('auth0|1', 'messages:read:rooms/* messages:post:other');
  const refusals = ['GraphQL job', 'REST getJob', 'gRPC Queues/GetJob'].flatMap((name) =>
    [other, reader].map((token) => call(name, token, { group, id })),
  );
  assert.deepEqual(await Promise.all(refusals), Array(6).fill('NOT_FOUND'));
});

test('it cancels its own jobs only, and only in a group with the name of their topic that keeps results', async () => {
  const [group, moderation] = [newRoom(), newRoom()];
  const plain = newRoom();
  await operator.queue(group).define({ keepResults: true });
  await operator.queue(moderation).define({ topics: [group], keepResults: true });
  const [own, other] = await Promise.all(['auth0|1', 'auth0|12'].map((one) => tokenOf(one)));
  const stateOf = async (name, id) => {
    const url = `${cluster.gateway}/mobile/v1/queues/${encodeURIComponent(name)}/jobs/${id}`;
    return (await request(url, { token: cluster.tokens.operator })).body.state;
  };
  const cancelWith = async (name) => {
    const moderated = await clientWith(own).queue(plain).add('mine');
    assert.equal(await call(name, own, { group: plain, id: moderated.id }), 'FORBIDDEN', name);
    await assert.rejects(moderated.cancel(), /--keep-results/);
    assert.equal(await stateOf(plain, moderated.id), 'waiting', name);
    const { id } = await clientWith(own).publish(group, 'mine');
    assert.equal(await call(name, other, { group, id }), 'NOT_FOUND', name);
    assert.equal(await call(name, own, { group: moderation, id }), 'FORBIDDEN', name);
    assert.equal(await stateOf(group, id), 'waiting', name);
    assert.equal(await call(name, own, { group, id }), 'ok', name);
    assert.deepEqual([await stateOf(group, id), await stateOf(moderation, id)], ['cancelled', 'waiting'], name);
  };
  await Promise.all(namesOf(uses.cancelsJobs).map(cancelWith));
});

test('it signals and is present in its own topics only', async () => {
  const token = await tokenOf('a/b', 'messages:post:rooms/*');
  for (const name of namesOf(uses.signals)) {
    assert.equal(await call(name, token), 'ok', name);
    assert.equal(await call(name, token, { topic: 'staff' }), 'FORBIDDEN', name);
  }
});

test('with the same session, end users are separate members, and one cannot make another leave', async () => {
  const topic = newRoom();
  const tokens = await Promise.all(['auth0|1', 'auth0|12'].map((subject) => tokenOf(subject)));
  for (const token of tokens) assert.equal(await call('REST join', token, { topic }), 'ok');
  const url = `${cluster.gateway}/mobile/v1/topics/${encodeURIComponent(topic)}/presence`;
  const areMembers = (expected) => async () => {
    const { body } = await request(url, { token: tokens[0] });
    return String(body.members.map(({ author }) => author).sort()) === expected;
  };
  await until('both are members', areMembers('auth0|1,auth0|12'));
  assert.equal(await call('REST leave', tokens[0], { topic }), 'ok');
  await until('only the caller has left', areMembers('auth0|12'));
});

for (const name of namesOf(uses.publishes)) {
  test(`${name}: equal keys and idempotency keys of different principals do not meet`, async () => {
    const topic = newRoom();
    const same = { topic, key: 'b~status', idempotencyKey: name };
    await operator.publish(topic, 'trusted', { key: same.key, idempotencyKey: name });
    for (const subject of principals) assert.equal(await call(name, await tokenOf(subject), same), 'ok');

    const found = (await stored(topic)).map(({ author, key }) => [author, key]);
    const expected = [['operator', same.key], ...principals.map((one) => [one, userKey(one, same.key)])];
    assert.deepEqual(found.sort(), expected.sort());
    assert.equal(new Set(found.map(([, key]) => key)).size, expected.length);
  });

  test(`${name}: it cannot replace, end, schedule, hide or pose, nor write to the topics of Grapevine`, async () => {
    const topic = newRoom();
    const token = await tokenOf('auth0|1', 'messages:post');
    const headers = {
      'grapevine-cron': '* * * * * *',
      'grapevine-delay-ms': '1000',
      'grapevine-group': 'none',
      'grapevine-job-author': 'a',
      'grapevine-job-key': 'order-17',
      'grapevine-path': 'nats',
    };
    const attempts = [
      { key: userKey('auth0|12', 'status') },
      { key: userKey('auth0|', 'status'), body: '' },
      ...Object.entries(headers).map(([header, value]) => ({ headers: { [header]: value } })),
      ...['.grapevine/erasures', 'bridge/_cluster', 'rooms/moderation.dead'].map((other) => ({ topic: other })),
    ];
    for (const attempt of attempts) {
      assert.equal(await call(name, token, { topic, ...attempt }), 'FORBIDDEN', JSON.stringify(attempt));
    }
    assert.equal(await call(name, await tokenOf('*'), { topic: 'staff' }), 'FORBIDDEN');
    assert.equal(await call(name, token, { topic, key: 'k'.repeat(250) }), 'INVALID_ARGUMENT');
    assert.deepEqual(await stored(topic), []);
  });

  test(`${name}: what has passed a schema reaches readers as JSON, whatever its content type`, async () => {
    const topic = newRoom();
    const token = await tokenOf('ada');
    const schema = { type: ['object', 'number', 'string'] };
    assert.equal(await call('REST setSchema', cluster.tokens.operator, { pattern: topic, schema }), 'ok');
    await stored(topic);
    const sealed = 'application/vnd.grapevine.sealed';
    assert.equal(await call(name, token, { topic, contentType: sealed, body: '"gv1:"' }), 'ok');
    for (const contentType of [undefined, sealed, 'application/ld+json'])
      assert.equal(await call(name, token, { topic, contentType, body: '{"title":"Paint"}' }), 'ok');
    const asBytes = { topic, body: '1234', headers: { 'content-transfer-encoding': 'base64' } };
    assert.equal(await call(name, token, asBytes), 'SCHEMA_MISMATCH');
    await stored(topic);
    const { messages } = await operator.messages(topic);
    assert.deepEqual(messages.map(({ body, contentType }) => `${body.title} ${contentType}`).sort(), [
      'Paint application/json',
      'Paint application/json',
      'Paint application/ld+json',
      `undefined ${sealed}`,
    ]);
  });

  test(`${name}: with messages:share, the last write of a key wins, and nothing else is allowed`, async () => {
    const [topic, unshared] = [newRoom(), newRoom()];
    const [ada, bob] = await Promise.all(
      ['ada', 'bob'].map((one) => tokenOf(one, `${member} messages:share:${topic}`)),
    );
    await operator.publish(topic, 'remind', { key: 'reminder', cron: '0 8 * * *' });
    await stored(topic);
    const writes = [
      [ada, { key: 'card', body: 'todo' }],
      [ada, { key: 'gone', body: 'todo' }],
      [ada, { key: '~ada~draft', body: 'private' }],
      [bob, { key: 'card', body: 'done' }],
      [bob, { key: 'gone', body: '' }],
      [bob, { key: 'card', body: 'elsewhere', topic: unshared }],
    ];
    // The same idempotency key hides none of them.
    for (const [token, values] of writes)
      assert.equal(await call(name, token, { topic, idempotencyKey: name, ...values }), 'ok');
    const refused = [
      { key: '~ada~draft' },
      { key: 'reminder', body: '' },
      { key: 'card', headers: { 'grapevine-delay-ms': '1' } },
    ];
    for (const values of refused) assert.equal(await call(name, bob, { topic, ...values }), 'FORBIDDEN', values.key);
    const everywhere = await tokenOf('bob', 'messages:post messages:share');
    assert.equal(await call(name, everywhere, { topic: 'rooms/a.dead', key: 'k' }), 'FORBIDDEN');
    assert.equal(await call(name, await tokenOf('bob', 'messages:share'), { topic, key: 'card' }), 'FORBIDDEN');

    assert.equal((await stored(unshared))[0].key, '~bob~card');
    const { messages } = await operator.state(topic);
    const state = Array.from(messages, ([key, { author, body }]) => `${key} ${author} ${body}`);
    assert.deepEqual(state.sort(), ['card bob done', 'reminder operator remind', '~ada~draft ada private']);
  });
}

test('whoever erases a version of a shared key erases only its own versions', async () => {
  const topic = newRoom();
  const scope = `${member} messages:share:rooms/*`;
  const [ada, bob] = [clientWith(await tokenOf('ada', scope)), clientWith(await tokenOf('bob', scope))];
  const versions = [];
  for (const [i, user] of [bob, ada, bob].entries()) {
    versions.push(await user.publish(topic, `version ${i}`, { key: 'card' }));
    await stored(topic);
  }
  await assert.rejects(bob.erase(versions[1].id), { code: 'NOT_FOUND' });
  await bob.erase(versions[2].id);
  assert.deepEqual(
    (await stored(topic)).map(({ body }) => body),
    ['version 1'],
  );
});

for (const name of namesOf(uses.erases)) {
  test(`${name}: it erases its own messages with their earlier versions, and no others`, async () => {
    const topic = newRoom();
    const token = await tokenOf('auth0|1');
    const [own, other] = [clientWith(token), clientWith(await tokenOf('auth0|12'))];
    await own.publish(topic, 'first', { key: 'k' });
    const foreign = [
      await other.publish(topic, 'of another', { key: 'k' }),
      await operator.publish(topic, 'moderated', { key: userKey('auth0|1', 'k') }),
      await clientWith(await tokenOf('auth0|1', 'messages:write')).publish('staff', 'outside its topics'),
    ];
    await stored(topic);
    const second = await own.publish(topic, 'second', { key: 'k' });
    await own.publish(topic, 'later', { key: 'k' });
    await stored(topic);

    for (const { id } of foreign) assert.equal(await call(name, token, { id }), 'NOT_FOUND');
    assert.equal(await call(name, token, { id: second.id }), 'ok');
    await stored(topic);
    assert.equal(await call(name, token, { id: second.id }), 'ok', 'a retry');
    assert.deepEqual((await stored(topic)).map(({ body }) => body).sort(), ['later', 'moderated', 'of another']);
  });
}

test('two nodes that accept the same keys at the same moment keep them apart, and check the rules themselves', async () => {
  const topic = newRoom();
  const key = readIdentityKey(join(cluster.dataDir, 'secrets/cluster.key'), 'node-identity');
  const signer = new IdentitySigner(key, 'node', systemClock);
  const publishAt = ({ http }, subject, draft) =>
    request(`${http}/v1/messages`, {
      headers: { [identityHeader]: signer.sign({ subject, scopes: ['messages:post'] }) },
      json: { messages: [{ topic, body: subject, ...draft }] },
    });
  const race = async (node, subject, i) => {
    const theirs = userKey(principals.at(i - 1), 'k');
    const [own, foreign] = await Promise.all([
      publishAt(node, subject, { key: 'k', idempotencyKey: 'race' }),
      publishAt(node, subject, { key: theirs, body: '' }),
    ]);
    assert.deepEqual([own.status, errorOf(foreign)?.code], [201, 'FORBIDDEN']);
  };
  await Promise.all(cluster.nodes.flatMap((node) => principals.map((subject, i) => race(node, subject, i))));

  const found = (await stored(topic)).map(({ key, author, body }) => [key, author, body]);
  assert.deepEqual(found.sort(), principals.map((one) => [userKey(one, 'k'), one, one]).sort());
});

test('a chat edits, ends and erases its messages by the keys that it reads, also from its outbox', async () => {
  const topic = newRoom();
  const ada = clientWith(await tokenOf('ada'));
  const bodies = async () => Array.from((await ada.state(topic)).messages, ([key, { body }]) => `${key} ${body}`);
  const { id } = await ada.publish(topic, 'Helo', { key: 'greeting' });
  const { key } = await ada.message(id);
  await ada.publish(topic, 'Hello', { key });
  assert.deepEqual(await bodies(), ['~ada~greeting Hello']);
  assert.equal((await ada.messages(topic, { filter: { key } })).messages.length, 2);

  const refused: string[] = [];
  const outbox = ada.outbox({ storage: memoryStorage(), onRefused: ({ error }) => refused.push(error.code) });
  await outbox.publish(topic, 'later', { delayMs: 1 });
  await outbox.publish(topic, '', { key: 'greeting' });
  assert.equal(await until('the delayed message is refused', () => refused[0]), 'FORBIDDEN');
  await until('the key has ended', async () => (await bodies()).length === 0);

  // More versions than one record erases.
  await Promise.all(Array.from({ length: 250 }, (_, i) => ada.publish(topic, `version ${i}`, { key })));
  const last = await ada.publish(topic, 'last', { key });
  await ada.erase(last.id);
  assert.deepEqual(await stored(topic), []);
});

test('GraphQL returns the stored key with the published message', async () => {
  const query = 'mutation ($input: PublishInput!) { publish(input: $input) { message { key } } }';
  const json = { query, variables: { input: { topic: newRoom(), body: 'Hello', key: 'k' } } };
  const { body } = await request(`${cluster.gateway}/web/graphql`, { token: await tokenOf('ada'), json });
  assert.equal(body.data.publish.message.key, '~ada~k');
});

test('GraphQL and receipts expect the content type that a schema gives to a message', async () => {
  const topic = newRoom();
  await call('REST setSchema', cluster.tokens.operator, { pattern: topic });
  await stored(topic);
  const query = 'mutation ($input: PublishInput!) { publish(input: $input) { message { contentType } } }';
  const json = { query, variables: { input: { topic, body: '{}' } } };
  const { body } = await request(`${cluster.gateway}/web/graphql`, { token: await tokenOf('ada'), json });
  assert.equal(body.data.publish.message.contentType, 'application/json');
  const receipt = ['--receipt', join(cluster.dataDir, 'receipt.json'), '--data-dir', cluster.dataDir];
  assert.equal((await grapevine('publish', topic, '{}', '--content-type', 'text/plain', ...receipt)).stderr, '');
});

test('an erasure waits for the versions that its caller knows', async () => {
  const token = await tokenOf('ada');
  const { id } = await clientWith(token).publish(newRoom(), 'Hello', { key: 'k' });
  const headers = { 'grapevine-consistency': encodeToken(new Map([['f'.repeat(32), 1]])) };
  const query = 'mutation ($id: ID!) { eraseMessage(id: $id) { id } }';
  const responses = await Promise.all([
    request(`${cluster.gateway}/mobile/v1/messages/${id}`, { method: 'DELETE', token, headers }),
    request(`${cluster.gateway}/web/graphql`, { token, headers, json: { query, variables: { id } } }),
  ]);
  for (const response of responses) assert.equal(errorOf(response)?.code, 'NOT_YET');
});

test('messages:write and messages:erase keep their meaning beside messages:post, for their topics', async () => {
  const [trusted, open] = [`staff/${randomUUID()}`, newRoom()];
  const both = clientWith(await tokenOf('ada', 'messages:post messages:write:staff/* messages:erase:staff/*'));
  await both.publish(trusted, 'first', { key: 'k', priority: 'high' });
  await both.erase((await both.publish(trusted, 'second', { key: 'k' })).id);
  await both.publish(open, 'posted', { key: 'k' });
  const found = [...(await stored(trusted)), ...(await stored(open))].map(({ key, body }) => `${key} ${body}`);
  assert.deepEqual(found, ['k first', '~ada~k posted']);
});
