import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { createServer } from 'node:net';
import { PassThrough, Readable } from 'node:stream';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { until } from '@grapevine/test/fixtures/until.ts';
import { connector } from './connector.ts';
import { HttpClient } from './http-client.ts';
import { StreamedCall } from './streamed-call.ts';

const empty = 'HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n';
const connect = connector({ timeoutMs: 30_000 });

/** Starts `server` and a client for it. `sockets` are the server's connections, `opened` the client's. */
async function start(t, server, options = {}) {
  const [sockets, opened] = [[], []];
  server.on('connection', (socket) => sockets.push(socket.on('error', () => {})));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = new HttpClient(`http://127.0.0.1:${server.address().port}`, {
    connect: (address, done) =>
      connect(address, (error, socket) => {
        opened.push(socket);
        done(error, socket);
      }),
    ...options,
  });
  t.after(() => {
    client.destroy();
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return { client, sockets, opened };
}

/** A server that calls `respond` for the head of every request. */
const rawServer = (respond) =>
  createServer((socket) =>
    socket.on('data', (bytes) => {
      if (bytes.includes(' HTTP/1.1\r\n')) respond(socket, bytes.toString('latin1'));
    }),
  );

/** `outcome` resolves with the response, or with `error` and `sent`. */
function send(client, options = {}, sink = {}) {
  const { promise: outcome, resolve } = Promise.withResolvers();
  const response = { interims: [], body: '' };
  const outgoing = client.send(
    { method: 'GET', path: '/', headers: [], body: undefined, upgrade: false, ...options },
    {
      interim: (status) => response.interims.push(status),
      started: (status, headers) => Object.assign(response, { status, headers }),
      received: (chunk) => {
        response.body += chunk.toString('latin1');
      },
      ended: () => resolve(response),
      upgraded: (headers, socket) => resolve({ headers, socket }),
      failed: (error, sent) => resolve({ error, sent }),
      ...sink,
    },
  );
  return { outgoing, outcome };
}
const ask = (...args) => send(...args).outcome;

test('sends nothing that could add a header or a request', async (t) => {
  const { client, opened } = await start(t, createServer());
  const requests = [
    { method: 'GET /' },
    ...['', '/ HTTP/1.1', '/\r\n', '/\u010a'].map((path) => ({ path })),
    ...['', 'a b', 'a:', 'a\r\nb'].map((name) => ({ headers: [name, 'x'] })),
    ...['a\r\nb: c', 'a\n', '\0', '\u010d\u010a'].map((value) => ({ headers: ['name', value] })),
    { headers: ['content-length', '-1'] },
  ];
  for (const request of requests) {
    const { error, sent } = await ask(client, request);
    assert.ok(error.code === 'UND_ERR_INVALID_ARG' && !sent, JSON.stringify(request));
  }
  assert.equal(opened.length, 0);
});

test('a body that fails or has another length than stated never looks complete', async (t) => {
  const complete = [];
  const server = createHttpServer((request) => request.resume().on('end', () => complete.push(request.url)));
  const { client, sockets } = await start(t, server);
  const broken = new Error('broken');
  const failing = async function* () {
    yield Buffer.from('a');
    throw broken;
  };
  const destroyed = new PassThrough().on('error', () => {}).destroy(broken);
  for (const body of [Readable.from(failing()), destroyed]) {
    assert.equal((await ask(client, { method: 'POST', body })).error, broken);
  }
  for (const text of ['a', 'abc']) {
    const body = Readable.from([Buffer.from(text)]);
    const { error } = await ask(client, { method: 'POST', body, headers: ['content-length', '2'] });
    assert.equal(error.code, 'UND_ERR_REQ_CONTENT_LENGTH_MISMATCH');
  }
  await until(() => sockets.length === 4 && sockets.every(({ destroyed }) => destroyed));
  assert.deepEqual(complete, []);
});

test('a connection is not reused if anything could be left on it', async (t) => {
  const upload = new PassThrough();
  upload.write('the first part');
  const cases = [
    [`${empty}HTTP/1.1 200 OK\r\n`, {}],
    ['HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 0\r\n\r\n', {}],
    ['HTTP/1.1 200 OK\r\nKeep-Alive: timeout=2\r\nContent-Length: 0\r\n\r\n', {}],
    ['HTTP/1.1 204 No Content\r\nContent-Length: 5\r\n\r\n', {}],
    [empty, { method: 'HEAD' }],
    [empty, { body: 'a body with GET' }],
    [empty, { method: 'POST', body: upload }],
  ];
  const { client, opened } = await start(
    t,
    rawServer((socket) => socket.write(cases[opened.length - 1][0])),
  );
  for (const [i, [, request]] of cases.entries()) {
    assert.ok((await ask(client, request)).status >= 200);
    assert.ok(opened[i].destroyed, `case ${i}`);
  }
  assert.ok(upload.destroyed);
});

test('above the limit of connections, requests wait in order; cancelled ones are never sent', async (t) => {
  const paths = [];
  const respond = (socket, head) => {
    paths.push(head.split(' ')[1]);
    if (paths.length > 1) socket.write(empty);
  };
  const { client } = await start(t, rawServer(respond), { maxConnections: 1 });
  const [a, b, c, d] = ['/a', '/b', '/c', '/d'].map((path) => send(client, { path }));
  await until(() => paths.length > 0);
  assert.deepEqual([a.outgoing.sent, b.outgoing.sent], [true, false]);
  c.outgoing.cancel();
  a.outgoing.cancel();
  await Promise.all([b.outcome, d.outcome]);
  assert.deepEqual(paths, ['/a', '/b', '/d']);
});

/** Starts a client that opens connections gradually. Each is opened when the test calls its function in `openings`. */
async function startGradual(t, respond) {
  const openings = [];
  const hold = (address, done) => openings.push(() => connect(address, done));
  return { ...(await start(t, rawServer(respond), { connect: hold, opensGradually: true })), openings };
}

test('while a server accepts no more connections, requests take the open one in order', async (t) => {
  const paths = [];
  const { client, openings } = await startGradual(t, (socket, head) => {
    paths.push(Number(head.split(' ')[1].slice(1)));
    socket.write(empty);
  });
  const requests = Array.from({ length: 20 }, (_, i) => send(client, { path: `/${i}` }));
  assert.equal(openings.length, 2);
  requests[10].outgoing.cancel();
  openings[0]();
  assert.equal((await requests[19].outcome).status, 200);
  assert.ok(openings.length <= 4);
  const served = [0, ...[...requests.keys()].slice(openings.length)].filter((i) => i !== 10);
  assert.deepEqual(paths, served);
});

test('requests take a free connection instead of replacing those that were closed', async (t) => {
  const waiting = new Map();
  const { client, openings } = await startGradual(t, (socket, head) => {
    const path = head.split(' ')[1];
    if (path === '/') socket.write(empty);
    else waiting.set(path, socket);
  });
  const [lost, kept] = [ask(client, { path: '/lost' }), ask(client, { path: '/kept' })];
  for (const open of openings.splice(0)) open();
  await until(() => waiting.size === 2);
  waiting.get('/lost').destroy();
  await lost;
  waiting.get('/kept').write(empty);
  await kept;
  // undici waits for a turn before it uses a connection again.
  await nextTurn();
  await nextTurn();
  const next = ask(client);
  assert.equal(openings.length, 0);
  assert.equal((await next).status, 200);
});

test('a server that accepts promptly gets twice as many connections in each round', async (t) => {
  const nowMs = performance.now();
  t.mock.method(performance, 'now', () => nowMs);
  let requests = 0;
  const { client, openings } = await startGradual(t, () => requests++);
  for (let i = 0; i < 30; i++) send(client);
  for (const expected of [2, 4, 8, 16]) {
    const before = requests;
    assert.equal(openings.length, expected);
    for (const open of openings.splice(0)) open();
    await until(() => requests === before + expected);
  }
});

test('requests that are held back fail if no connection can be opened, or if the client is destroyed', async (t) => {
  const refuse = (_address, done) => setImmediate(done, new Error('refused'), null);
  for (const hold of [refuse, () => {}]) {
    const { client } = await start(t, createServer(), { connect: hold, opensGradually: true });
    const outcomes = Array.from({ length: 10 }, () => ask(client));
    if (hold !== refuse) client.destroy();
    for (const { error, sent } of await Promise.all(outcomes)) assert.ok(error !== undefined && !sent);
  }
});

test('a receiver that throws fails only its own request', async (t) => {
  const { client } = await start(
    t,
    rawServer((socket) => socket.write(empty)),
  );
  const thrown = new Error('thrown');
  const started = () => {
    throw thrown;
  };
  assert.equal((await ask(client, {}, { started })).error, thrown);
  assert.equal((await ask(client)).status, 200);
});

test('close waits for open requests, destroy ends them, and both refuse new ones', async (t) => {
  const held = [];
  const hold = () => rawServer((socket) => held.push(socket));
  const closing = await start(t, hold());
  const open = ask(closing.client);
  const closed = closing.client.close();
  assert.equal((await ask(closing.client)).sent, false);
  (await until(() => held[0])).write(empty);
  assert.equal((await open).status, 200);
  await closed;
  assert.ok(closing.opened[0].destroyed);

  const { client } = await start(t, hold(), { maxConnections: 1 });
  const outcomes = [ask(client), ask(client)];
  await until(() => held[1]);
  client.destroy();
  assert.deepEqual(
    (await Promise.all(outcomes)).map(({ sent }) => sent),
    [true, false],
  );
});

test('the text of a response is read up to a limit, above which its connection is closed', async (t) => {
  const { client, sockets } = await start(
    t,
    createHttpServer(({ url }, response) => (url === '/endless' ? response.write('12345') : response.end('1234'))),
  );
  const textOf = async (path) =>
    (await new StreamedCall(client, { method: 'GET', path, headers: [] }).response).text(4);
  assert.equal(await textOf('/'), '1234');
  await assert.rejects(textOf('/endless'), /more than 4 bytes/);
  await until('the connection is closed', () => sockets.at(-1).destroyed);
});
