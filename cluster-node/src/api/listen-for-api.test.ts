import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { Registry } from '@prometheus-io/client';
import { listenForApi } from './listen-for-api.ts';

const backlog = 30;
const requestFor = (path) => `GET ${path} HTTP/1.1\r\nhost: node\r\n${identityHeader}: bff\r\n\r\n`;

/**
 * Sends `backlog` requests at once, each of which takes more CPU time than a turn has. When the third has begun, it
 * calls `meanwhile` with two idle connections. Returns the requests that have begun, with their turn of the event loop.
 */
async function overload(t, meanwhile = () => {}) {
  const begun = [];
  const sockets = [];
  let [nowMs, turn] = [0, 0];
  t.mock.method(performance, 'now', () => nowMs);
  const countTurn = () => {
    turn++;
    counter = setImmediate(countTurn);
  };
  let counter = setImmediate(countTurn);
  const api = ({ url: path }, response) => {
    response.end();
    if (path === '/open') return;
    nowMs += 12;
    if (begun.push({ path, turn }) === 3) meanwhile(...sockets.slice(backlog));
  };
  const server = await listenForApi(
    api,
    { name: 'node', host: '127.0.0.1', port: 0, portFlag: '-', drainMs: 0 },
    new Registry(),
  );
  t.after(() => {
    clearImmediate(counter);
    for (const socket of sockets) socket.destroy();
    return server.stop();
  });
  while (sockets.length < backlog + 2) {
    const socket = connect(Number(new URL(server.url).port), '127.0.0.1');
    sockets.push(socket);
    socket.write(requestFor('/open'));
    await once(socket, 'data');
  }
  for (const socket of sockets.slice(0, backlog)) socket.write(requestFor('/slow'));
  return begun;
}

test('requests that arrive together do not make one long turn', async (t) => {
  const begun = await overload(t);
  await until(() => begun.length === backlog);
  assert.equal(new Set(begun.map(({ turn }) => turn)).size, backlog);
});

for (const check of ['/healthz', '/readyz', '/v1/members']) {
  test(`${check} does not wait for other requests`, async (t) => {
    const begun = await overload(t, (first, second) => {
      first.write(requestFor('/other'));
      second.write(requestFor(check));
    });
    await until(() => begun.length === backlog + 2);
    assert.deepEqual(
      begun.slice(-2).map(({ path }) => path),
      ['/slow', '/other'],
    );
  });
}

test('pipelined requests wait like all others', async (t) => {
  const begun = await overload(t, (first) => first.write(requestFor('/pipelined').repeat(3)));
  await until(() => begun.length === backlog + 3);
  assert.deepEqual(
    begun.slice(-4).map(({ path }) => path),
    ['/slow', '/pipelined', '/pipelined', '/pipelined'],
  );
});

test('a request is dropped if its caller gives up while it waits', async (t) => {
  const begun = await overload(t, (first, second) => {
    first.once('close', () => second.write(requestFor('/last')));
    first.end(requestFor('/abandoned'));
  });
  await until(() => begun.at(-1)?.path === '/last');
  assert.equal(begun.length, backlog + 1);
});
