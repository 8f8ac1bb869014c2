/** What the library relies on when it sends a request, for both implementations of `fetch`. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { describe, test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { sendJson } from '../../client/src/transport/json-request.ts';
import { lastingPort } from '../../test/fixtures/lasting-port.ts';
import { nodeFetch } from './node-fetch.ts';

const get = { method: 'GET', headers: {}, body: undefined };

async function serve(t, handle) {
  const server = createServer(handle).listen(0, '127.0.0.1');
  t.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return { server, url: `http://127.0.0.1:${server.address().port}/path?query` };
}

for (const [name, fetch] of Object.entries({ "the platform's fetch": globalThis.fetch, nodeFetch })) {
  describe(name, () => {
    test('sends method, path, headers and body', async (t) => {
      const { url } = await serve(t, async (request, response) => {
        const { authorization, 'user-agent': agent } = request.headers;
        response.end(JSON.stringify([request.method, request.url, authorization, agent, await text(request)]));
      });
      const body = JSON.stringify('größe 🍇'.repeat(20_000));
      for (const method of ['POST', 'DELETE']) {
        const echo = await sendJson(fetch, { method, url, headers: { authorization: 'Bearer a' }, body }, {});
        assert.deepEqual(echo, [method, '/path?query', 'Bearer a', 'node', body]);
      }
    });

    test('accepts compressed responses, unless the request says otherwise', async (t) => {
      const { url } = await serve(t, ({ headers }, response) => {
        if (!headers['accept-encoding'].includes('gzip')) response.end('"plain"');
        else response.setHeader('content-encoding', 'gzip').end(gzipSync('"compressed"'));
      });
      assert.equal(await sendJson(fetch, { ...get, url }, {}), 'compressed');
      assert.equal(await sendJson(fetch, { ...get, url, headers: { 'accept-encoding': 'identity' } }, {}), 'plain');
    });

    test('reports the status and Retry-After of an error', async (t) => {
      const { url } = await serve(t, (_, response) => response.writeHead(503, { 'retry-after': '7' }).end('Busy'));
      await assert.rejects(sendJson(fetch, { ...get, url }, {}), { status: 503, retryAfterSeconds: 7 });
    });

    test('says why there is no connection', async () => {
      const url = `http://127.0.0.1:${await lastingPort()}/`;
      await assert.rejects(sendJson(fetch, { ...get, url }, {}), { failure: 'no response', message: /ECONNREFUSED/ });
    });

    test('fails if a response is cut off or corrupted', async (t) => {
      const gzip = { 'content-encoding': 'gzip' };
      for (const handle of [
        (_, response) => response.write('[1', () => response.socket.end()),
        (_, response) => response.writeHead(200, gzip).write(gzipSync('[1]'), () => response.socket.end()),
        (_, response) => response.writeHead(200, gzip).end('not compressed'),
      ]) {
        const { url } = await serve(t, handle);
        await assert.rejects(sendJson(fetch, { ...get, url }, {}), { code: 'CONNECTION_FAILED' });
      }
    });

    test('times out before and within a response', async (t) => {
      for (const handle of [() => undefined, (_, response) => response.write('[1')]) {
        const { url } = await serve(t, handle);
        await assert.rejects(sendJson(fetch, { ...get, url }, { timeoutMs: 100 }), { failure: 'timeout' });
      }
    });

    test('does not time out while a response keeps arriving', { timeout: 30_000 }, async (t) => {
      const { server, url } = await serve(t);
      t.mock.timers.enable({ apis: ['setTimeout'] });
      const timers = t.mock.method(globalThis, 'setTimeout');
      const limits = () => timers.mock.calls.filter(({ arguments: [, ms] }) => ms === 1_234).length;
      const sending = sendJson(fetch, { ...get, url }, { timeoutMs: 1_234 });
      const [, response] = await once(server, 'request');
      response.flushHeaders();
      // Single bytes also split a character.
      for (const [i, byte] of Buffer.from('"🍇"').entries()) {
        while (limits() < i + 2) await turn(undefined, { signal: t.signal });
        t.mock.timers.tick(1_000);
        response.write(Buffer.of(byte));
      }
      response.end();
      assert.equal(await sending, '🍇');
    });

    test('closes the connection of an aborted request', async (t) => {
      const { server, url } = await serve(t);
      const stop = new AbortController();
      const sending = sendJson(fetch, { ...get, url }, { signal: stop.signal });
      const [, response] = await once(server, 'request');
      stop.abort(new Error('Stopped.'));
      await Promise.all([assert.rejects(sending, { message: 'Stopped.' }), once(response, 'close')]);
    });
  });
}

test('a redirect is not followed, and the error says where it leads', async (t) => {
  const { url } = await serve(t, (_, response) => response.writeHead(308, { location: 'https://a.example/' }).end());
  await assert.rejects(sendJson(nodeFetch, { ...get, url }, {}), { message: /redirects to https:\/\/a\.example\// });
});

test("an application's own fetch needs no body, and its own text() is used", async () => {
  const text = async () => '"own"';
  const plain = { ok: true, status: 200, headers: new Headers(), text };
  for (const response of [plain, { ...plain, body: Readable.from([]) }, Object.assign(new Response('1'), { text })]) {
    assert.equal(await sendJson(async () => response, { ...get, url: 'http://gateway.invalid' }, {}), 'own');
  }
});

test('a response is read on a platform that has streams but no TextDecoder, such as jsdom', async (t) => {
  const response = Response.json('🍇');
  t.mock.property(globalThis, 'TextDecoder', undefined);
  assert.equal(await sendJson(async () => response, { ...get, url: 'http://gateway.invalid' }, {}), '🍇');
});
