import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Code, ConnectError } from '@connectrpc/connect';
import { ErrorDetailSchema } from '../generated/grapevine/v1/error_pb.ts';
import { protocols, type ServiceUnderTest, startServiceUnderTest } from '../service.fixture.ts';

let service: ServiceUnderTest;
before(async () => {
  service = await startServiceUnderTest();
});
after(() => service.stop());

/** Returns the Connect code of a failed call, and our code, message and hint from its details. */
async function failureOf(call) {
  const error = await call.then(
    (response) => assert.fail(`expected an error, found ${JSON.stringify(response)}`),
    (reason) => ConnectError.from(reason),
  );
  const [detail] = error.findDetails(ErrorDetailSchema);
  return { rpc: Code[error.code], code: detail?.code, message: detail?.message, hint: detail?.hint };
}

for (const protocol of protocols) {
  test(`a published message is on the next page of its topic (${protocol})`, async () => {
    const messages = service.messages(protocol);
    const topic = `orders/${protocol.replaceAll(' ', '-')}`;
    const message = { topic, body: '4 crates', key: 'order-1', headers: { region: 'eu' }, idempotencyKey: topic };
    const { published } = await messages.publish({ message, acks: 3, timeoutMs: 30_000 });
    assert.equal(published.heldBy, 3);
    const { consistencyToken } = published;
    const page = await messages.list({ topic, consistencyToken });
    const { id, author, contentType, headers, key, body } = page.messages[0];
    assert.deepEqual(
      [id, author, contentType, headers, key, body],
      [published.id, 'ada', 'text/plain; charset=utf-8', { region: 'eu' }, 'order-1', '4 crates'],
    );
    const repeated = await messages.publish({ message });
    assert.deepEqual([repeated.published.id, repeated.published.duplicate], [published.id, true]);
  });

  test(`errors carry the code, message and hint of the catalogue (${protocol})`, async () => {
    const messages = service.messages(protocol);
    const failures = {
      topic: await failureOf(messages.publish({ message: { topic: 'a b', body: 'x' } })),
      scope: await failureOf(service.messages(protocol, { scopes: ['messages:write'] }).list({ topic: 'a' })),
      size: await failureOf(messages.publish({ message: { topic: 'a', body: 'x'.repeat(600_000) } })),
    };
    assert.deepEqual(failures, {
      topic: {
        rpc: 'InvalidArgument',
        code: 'INVALID_TOPIC',
        message: 'Expected 1 to 200 characters of A-Z a-z 0-9 . _ : / -, found "a b".',
        hint: 'Use 1 to 200 characters of A-Z a-z 0-9 . _ : / -',
      },
      scope: {
        rpc: 'PermissionDenied',
        code: 'FORBIDDEN',
        message: 'This requires the scope messages:read; found: messages:write.',
        hint: 'Use a token with the missing scope; `grapevine token --scope` issues one.',
      },
      size: {
        rpc: 'ResourceExhausted',
        code: 'PAYLOAD_TOO_LARGE',
        message: failures.size.message,
        hint: 'Send a body within the limit that the detail names.',
      },
    });
    assert.match(failures.size.message, /524288/);
  });
}

test('pages continue in both directions, and from the end of the topic', async () => {
  const messages = service.messages();
  const topic = 'pages';
  const publish = (body) => messages.publish({ message: { topic, body } });
  for (const body of ['1', '2', '3']) await publish(body);
  const bodies = (page) => page.messages.map(({ body }) => body).join(' ');
  const first = await messages.list({ topic, limit: 2 });
  const second = await messages.list({ topic, limit: 2, after: first.next });
  assert.deepEqual([bodies(first), bodies(second), second.next], ['1 2', '3', '']);
  const newest = await messages.list({ topic, limit: 2, before: 'end' });
  const older = await messages.list({ topic, limit: 2, before: newest.next });
  assert.deepEqual([bodies(newest), bodies(older), older.next], ['2 3', '1', '']);
  assert.deepEqual([first.resume, older.resume], ['', '']);
  const nothing = await messages.list({ topic, after: second.resume });
  await publish('4');
  for (const { resume } of [nothing, newest]) assert.equal(bodies(await messages.list({ topic, after: resume })), '4');
});

test('a page says where it starts and ends, and whether there is more on both sides', async () => {
  const messages = service.messages();
  const topic = 'cursors';
  for (const body of ['1', '2', '3', '4']) await messages.publish({ message: { topic, body } });
  const bodies = (page) => page.messages.map(({ body }) => body).join(' ');
  const sides = ({ hasPrevious, hasNext }) => [hasPrevious, hasNext];
  const newest = await messages.list({ topic, limit: 2, before: 'end' });
  assert.deepEqual(sides(newest), [true, false]);
  const oldest = await messages.list({ topic, limit: 2, before: newest.startCursor });
  assert.deepEqual([bodies(oldest), sides(oldest)], ['1 2', [false, true]]);
  assert.equal(bodies(await messages.list({ topic, after: oldest.endCursor })), '3 4');
});

test('the newest message of each key, and of one, can be read and followed', async () => {
  const messages = service.messages();
  const topic = 'state';
  const publish = (key, body) => messages.publish({ message: { topic, key, body } });
  for (const [key, body] of [
    ['a', '1'],
    ['b', '1'],
    ['a', '2'],
    ['', 'no key'],
    ['c', '1'],
    ['c', ''],
  ])
    await publish(key, body);
  const read = async (request) => {
    const page = await messages.list({ topic, ...request });
    return page.messages.map(({ key, body }) => `${key}${body}`);
  };
  assert.deepEqual(await read({ newestPerKey: true }), ['b1', 'a2']);
  assert.deepEqual(await read({ newestPerKey: true, key: 'a' }), ['a2']);
  assert.deepEqual(await read({ key: 'a' }), ['a1', 'a2']);
  const { consistencyToken: since } = await messages.list({ topic, limit: 1 });
  await publish('', 'still no key');
  await publish('b', '2');
  for await (const { message } of messages.subscribe({ topic, since, newestPerKey: true })) {
    if (message === undefined) continue;
    assert.equal(message.body, '2');
    break;
  }
});

test('a call that takes longer than the client allows ends with DEADLINE_EXCEEDED', async () => {
  for (const node of service.nodeCluster.nodes) node.frozen = true;
  try {
    const body = JSON.stringify({ topic: 'a' });
    const headers = { 'content-type': 'application/json', 'connect-timeout-ms': '50', ...service.identity() };
    const response = await fetch(`${service.url}/grapevine.v1.Messages/List`, { method: 'POST', body, headers });
    const { code, details } = await response.json();
    assert.deepEqual([response.status, code, details[0].debug.code], [408, 'deadline_exceeded', 'DEADLINE_EXCEEDED']);
  } finally {
    for (const node of service.nodeCluster.nodes) node.frozen = false;
  }
});

test('requests without the signature of a gateway are rejected, and malformed ones are explained', async () => {
  const post = async (body, headers = service.identity()) => {
    const url = `${service.url}/grapevine.v1.Messages/List`;
    const response = await fetch(url, {
      method: 'POST',
      body,
      headers: { 'content-type': 'application/json', ...headers },
    });
    const { code, message, detail, details } = await response.json();
    return [response.status, details?.[0].debug.code ?? code, message ?? detail];
  };
  assert.deepEqual((await post('{}', {})).slice(0, 2), [401, 'UNAUTHENTICATED']);
  const [status, code, message] = await post('{"topik": "a"}');
  assert.deepEqual([status, code], [400, 'BAD_REQUEST']);
  assert.match(message, /topik/);
  assert.deepEqual((await post('{"topic":')).slice(0, 2), [400, 'BAD_REQUEST']);
  const binary = { ...service.identity(), 'content-type': 'application/proto' };
  assert.deepEqual((await post('no message', binary)).slice(0, 2), [400, 'BAD_REQUEST']);
  const compressed = { ...service.identity(), 'content-encoding': 'zstd' };
  assert.deepEqual((await post('{}', compressed)).slice(0, 2), [415, 'UNSUPPORTED_MEDIA_TYPE']);
  assert.deepEqual((await post('', { ...service.identity(), 'content-type': 'text/plain' })).slice(0, 2), [
    415,
    'UNSUPPORTED_MEDIA_TYPE',
  ]);
});

test('counts the messages after a cursor or a token', async () => {
  const messages = service.messages(protocols[0]);
  const topic = 'unread';
  await messages.publish({ message: { topic, body: 'read' } });
  const page = await messages.list({ topic });
  const { consistencyToken } = (await messages.publish({ message: { topic, body: 'new' } })).published;
  const counts = [];
  for (const position of [{}, { after: page.endCursor }, { since: page.consistencyToken }]) {
    const { count, exact } = await messages.count({ topic, consistencyToken, ...position });
    counts.push([count, exact]);
  }
  assert.deepEqual(counts, [
    [2, true],
    [1, true],
    [1, true],
  ]);
  assert.equal((await failureOf(messages.count({ topic, since: 'x' }))).code, 'INVALID_CURSOR');
  assert.match(
    (await failureOf(messages.list({ topic, after: 'AQAA' }))).message,
    /^after: .* found a consistency token/,
  );
});
