import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { connect } from 'node:http2';
import { after, before, describe, test } from 'node:test';
import { headersByName } from '@grapevine/gateway/http/headers-by-name.ts';
import { until } from '../../fixtures/until.ts';
import { ask } from '../support/ask.ts';
import { allEngines, startEngineGateway } from '../support/engine-gateway.ts';
import { engines, type RunningGateway, startRunningGateway } from '../support/running-gateway.ts';

const date = 'Sun, 06 Nov 2044 08:49:37 GMT';
const earlier = 'Sat, 05 Nov 2044 08:49:37 GMT';

/** Every header that the gateway reads from an upstream: the upstream's lines, and those for the client. */
const repeated: readonly (readonly [name: string, sent: readonly string[], returned: readonly string[] | undefined])[] =
  [
    // Lists (RFC 9110 section 5.3).
    ['cache-control', ['max-age=60', 'private'], ['max-age=60, private']],
    ['grapevine-cache-control', ['max-age=60', 'private'], undefined],
    ['vary', ['Accept', 'Accept-Language'], ['Accept, Accept-Language']],
    ['connection', ['keep-alive', 'x-hop'], ['keep-alive']],
    ['cache-status', ['inner; hit', 'outer; fwd=miss'], [/^inner; hit, outer; fwd=miss, grapevine; /.source]],
    ['link', ['</a>', '</b>'], ['</a>, </b>']],
    // Single values: the first line is used.
    ['age', ['7', '7'], ['7']],
    ['age', ['7', '3600'], ['7']],
    ['content-type', ['text/plain', 'text/plain'], ['text/plain']],
    ['content-type', ['text/plain', 'text/event-stream'], ['text/plain']],
    ['location', ['/a', '/b'], ['/a']],
    ['content-location', ['/a', '/b'], ['/a']],
    ['date', [date, earlier], [date]],
    ['grapevine-cost', ['5', '7'], undefined],
    ['strict-transport-security', ['max-age=9', 'max-age=0'], ['max-age=9']],
    ['cross-origin-resource-policy', ['same-site', 'cross-origin'], ['same-site']],
    // Contradictory validators are not used.
    ['etag', ['"a"', '"a"'], ['"a"']],
    ['etag', ['"a"', '"b"'], undefined],
    ['last-modified', [date, date], [date]],
    ['last-modified', [date, earlier], undefined],
    // A response with two expiry times is stale (RFC 9111 section 4.2.1).
    ['expires', [date, date], [date]],
    ['expires', [date, earlier], ['0']],
    // Clients read one cookie (RFC 6265 section 3) or one challenge from each line.
    ['set-cookie', ['a=1; Path=/', 'b=2'], ['a=1; Path=/', 'b=2']],
    ['www-authenticate', ['Bearer', 'Basic realm="a"'], ['Bearer', 'Basic realm="a"']],
  ];

/** A directive that forbids sharing, on its own line before or after one that allows it. */
const notShared: readonly (readonly (readonly [name: string, value: string])[])[] = [
  [
    ['Cache-Control', 's-maxage=60'],
    ['Cache-Control', 'private'],
  ],
  [
    ['cache-control', 'no-store'],
    ['Cache-Control', 'public, max-age=60'],
  ],
  [
    ['Grapevine-Cache-Control', 's-maxage=60'],
    ['Grapevine-Cache-Control', 'private'],
  ],
  [
    ['Cache-Control', 's-maxage=60'],
    ['Vary', 'Accept'],
    ['Vary', '*'],
  ],
  [
    ['Cache-Control', 's-maxage=60'],
    ['Vary', 'Accept'],
    ['Vary', 'Grapevine-Identity'],
  ],
  [
    ['Cache-Control', 's-maxage=60'],
    ['Set-Cookie', 'a=1'],
    ['Set-Cookie', 'b=2'],
  ],
];

const routes = [
  {
    name: 'all',
    path: '/**',
    upstream: 'web',
    cache: true,
    webSockets: true,
    scopes: { read: 'messages:read', write: 'messages:write' },
  },
];

for (const engine of engines) {
  describe(`headers on several lines, by ${engine}`, () => {
    let gateway: RunningGateway;
    before(async () => {
      gateway = await startRunningGateway({ routes }, engine);
    });
    after(() => gateway.stop());

    function respondWith(lines: readonly (readonly [name: string, value: string])[]): void {
      gateway.web.respondWith((incoming, response) => {
        response.sendDate = false;
        incoming.resume().once('end', () => response.writeHead(200, lines.flat()).end('body'));
      });
    }

    async function ask(method: string, path: string, subject: string): Promise<IncomingMessage> {
      const headers = { authorization: `Bearer ${await gateway.token({ subject })}` };
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        request(gateway.url + path, { method, headers }, resolve)
          .once('error', reject)
          .end();
      });
      const chunks = await response.toArray();
      assert.equal(Buffer.concat(chunks as Buffer[]).toString(), 'body');
      return response;
    }

    for (const [index, [name, sent, returned]] of repeated.entries()) {
      test(`${name}: ${sent.join(' | ')}`, async () => {
        respondWith(sent.map((value) => [name, value]));
        for (const method of ['POST', 'GET']) {
          const response = await ask(method, `/${index}/${method}`, 'alice');
          assert.equal(response.statusCode, 200);
          const lines = response.headersDistinct[name];
          if (name === 'cache-status' && method === 'GET') assert.match(String(lines), new RegExp(String(returned)));
          else if (name === 'cache-status') assert.deepEqual(lines, ['inner; hit, outer; fwd=miss']);
          else assert.deepEqual(lines, returned);
        }
      });
    }

    test('a call can repeat each header that the gateway reads from a request', async () => {
      respondWith([]);
      const authorization = `Bearer ${await gateway.token()}`;
      for (const name of ['sec-websocket-protocol', 'cookie', 'connection', 'traceparent', 'x-forwarded-for']) {
        const headers = ['host', 'a', 'authorization', authorization, 'content-type', 'application/grpc-web'];
        const outgoing = request(gateway.url, { method: 'POST', headers: [...headers, name, 'a', name, 'b'] });
        const [response] = await once(outgoing.end(), 'response');
        // The gateway's own errors have status 200 too in this protocol.
        assert.equal((await response.toArray()).join(''), 'body', name);
      }
    });

    test('headers named in several Connection lines are removed', async () => {
      respondWith([
        ['Connection', 'keep-alive, x-first'],
        ['Connection', 'X-Second'],
        ['X-First', '1'],
        ['X-Second', '2'],
        ['X-Third', '3'],
      ]);
      const { headers } = await ask('GET', '/hop', 'alice');
      assert.deepEqual([headers['x-first'], headers['x-second'], headers['x-third']], [undefined, undefined, '3']);
    });

    for (const [index, lines] of notShared.entries()) {
      test(`never shared: ${lines.map((line) => line.join(': ')).join(' | ')}`, async () => {
        respondWith(lines);
        const begun = gateway.web.started();
        await ask('GET', `/private/${index}`, 'alice');
        await ask('GET', `/private/${index}`, 'bob');
        assert.equal(gateway.web.started(), begun + 2);
      });
    }

    test('one length on two lines, or two lengths: 502', async () => {
      for (const second of ['4', '5']) {
        gateway.web.respondWith((_request, response) => {
          response.socket?.end(`HTTP/1.1 200 OK\r\nContent-Length: 4\r\nContent-Length: ${second}\r\n\r\nbody`);
        });
        assert.equal((await gateway.fetch('/lengths')).status, 502);
      }
    });

    test('interim responses are forwarded with their lines joined', async () => {
      gateway.web.respondWith((_request, response) => {
        const hints = 'HTTP/1.1 103 Early Hints\r\nLink: </a>\r\nLink: </b>\r\nConnection: x\r\nConnection: y\r\n\r\n';
        response.socket?.write(hints);
        response.end('body');
      });
      const headers = { authorization: `Bearer ${await gateway.token()}` };
      const links: unknown[] = [];
      const outgoing = request(`${gateway.url}/hints`, { headers });
      outgoing.on('information', (information) => links.push(information.headers['link']));
      outgoing.on('response', (response) => response.resume());
      outgoing.end();
      await until('the hints are here', () => links.length > 0);
      assert.deepEqual(links, ['</a>, </b>']);
    });

    test('the switch to a WebSocket', async () => {
      gateway.web.upgradeWith((_request, socket) => {
        const lines = [
          'Upgrade: websocket',
          'Connection: x-hop',
          'Connection: Upgrade',
          'Vary: a',
          'Vary: b',
          'X-Hop: 1',
        ];
        socket.end(`HTTP/1.1 101 Switching Protocols\r\n${lines.join('\r\n')}\r\n\r\n`);
      });
      const headers = {
        authorization: `Bearer ${await gateway.token()}`,
        connection: 'Upgrade',
        upgrade: 'websocket',
        'sec-websocket-version': '13',
        'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ==',
      };
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        request(`${gateway.url}/socket`, { headers })
          .once('upgrade', (switched, socket) => {
            socket.destroy();
            resolve(switched);
          })
          .once('response', resolve)
          .once('error', reject)
          .end();
      });
      assert.equal(response.statusCode, 101);
      assert.match(String(response.headers.vary), /^a, b/);
      assert.equal(response.headers['x-hop'], undefined);
    });
  });
}

/** UTF-8, with one character for each byte. */
const disposition = Buffer.from('attachment; filename="Köln-東.txt"').toString('latin1');
const metadata = { 'tag-bin': ['AQ', 'AgM'], tag: ['a, b', 'c'] };

function metadataIn(lines: readonly string[]): object {
  const { 'tag-bin': binary, tag } = headersByName(lines);
  return { 'tag-bin': binary, tag };
}

for (const engine of allEngines) {
  describe(`headers pass unchanged, by ${engine}`, () => {
    for (const length of [{ 'content-length': '2' }, {}]) {
      test(`a file name in UTF-8, after the headers ${JSON.stringify(length)}`, async () => {
        let received: unknown;
        const headArrived = Promise.withResolvers<void>();
        await using gateway = await startEngineGateway(engine, (request, response) => {
          received = request.headers['content-disposition'];
          const lines = Object.entries({ ...length, 'content-disposition': disposition, connection: 'close' });
          if (engine === 'http2') response.writeHead(200, Object.fromEntries(lines.slice(0, -1)));
          else
            request.socket.write(
              `HTTP/1.1 200 OK\r\n${lines.map((line) => `${line.join(': ')}\r\n`).join('')}\r\n`,
              'latin1',
            );
          if ('content-length' in length) headArrived.resolve();
          void headArrived.promise.then(() => (engine === 'http2' ? response : request.socket).end('ok'));
        });
        const response = await fetch(`${gateway.url}/x`, {
          method: 'PUT',
          headers: { 'content-disposition': disposition },
          body: 'x',
        });
        headArrived.resolve();
        assert.equal(await response.text(), 'ok');
        assert.equal(response.headers.get('content-disposition'), disposition);
        assert.equal(received, disposition);
      });
    }

    test('repeated metadata of a call', async () => {
      let received: object | undefined;
      await using gateway = await startEngineGateway(engine, (request, response) => {
        received = metadataIn(request.rawHeaders);
        response.writeHead(200, { 'content-type': 'application/grpc-web', ...metadata }).end();
      });
      const session = connect(gateway.url);
      const call = session.request({
        ':method': 'POST',
        ':path': '/a.B/C',
        'content-type': 'application/grpc-web',
        ...metadata,
      });
      const [, , lines] = await once(call.end(Buffer.alloc(5)), 'response');
      session.destroy();
      assert.deepEqual([received, metadataIn(lines)], [metadata, metadata]);
    });
  });
}

for (const engine of engines) {
  test(`a transfer coding that would lose its label gets 502, by ${engine}`, async () => {
    await using gateway = await startEngineGateway(engine, ({ socket }) => {
      socket.end('HTTP/1.1 200 OK\r\nTransfer-Encoding: gzip, chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n');
    });
    assert.equal((await ask(`${gateway.url}/x`)).status, 502);
  });
}

for (const [kind, type, body] of [
  ['a short response', 'text/plain', Buffer.alloc(5)],
  ['a long response', 'text/plain', Buffer.alloc(500_000)],
  ['a call', 'application/grpc', Buffer.alloc(5)],
] as const) {
  test(`a header that a route removes is missing from the hints and trailers of ${kind}`, async () => {
    const sent = { 'x-internal': 'db7', 'x-other': '1' };
    const route = { responseHeaders: { remove: ['x-internal'], set: { 'x-added': '1' } } };
    const respond = (_request, response) => {
      response.writeEarlyHints({ link: '</a>; rel=preload', ...sent });
      response.writeHead(200, { 'content-type': type, ...sent }).addTrailers(sent);
      response.end(body);
    };
    await using gateway = await startEngineGateway('http2', respond, { route });
    const session = connect(gateway.url);
    const stream = session.request({ ':path': '/a' }).resume();
    const blocks = await Promise.all(['headers', 'response', 'trailers'].map((event) => once(stream, event)));
    session.destroy();
    assert.deepEqual(
      blocks.map(([headers]) => ['x-internal', 'x-other', 'x-added'].filter((name) => name in headers)),
      [['x-other'], ['x-other', 'x-added'], ['x-other']],
    );
  });
}
