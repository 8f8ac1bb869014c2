import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { until } from '../fixtures/until.ts';
import { type RawResponse, sendRaw, statuses } from './support/raw-connection.ts';
import { type RunningGateway, startRunningGateway } from './support/running-gateway.ts';

let gateway: RunningGateway;
let authorized: string;
const close = 'Connection: close\r\n';
before(async () => {
  gateway = await startRunningGateway({ maxBodyBytes: 1_024 });
  authorized = `Host: a\r\nAuthorization: Bearer ${await gateway.token({ expiresIn: 86_400 })}\r\n`;
});
after(() => gateway.stop());

/** Sends one request with these header lines, followed by `body`. */
function send(startLine: string, lines: string, body = ''): Promise<RawResponse> {
  return sendRaw(gateway.port, `${startLine}\r\n${lines}\r\n${body}`);
}

async function refused(bytes: string, status: number): Promise<void> {
  const before = gateway.web.received.length;
  const { text } = await sendRaw(gateway.port, bytes);
  assert.deepEqual(statuses(text), [status], text);
  assert.match(text, /application\/problem\+json/);
  assert.equal(gateway.web.received.length, before, 'an upstream took it as a whole request');
}

describe('ambiguous requests are rejected', () => {
  const smuggled = 'GET /web/smuggled HTTP/1.1\r\nHost: a\r\n\r\n';
  const chunked = (coding: string): string => `Transfer-Encoding: ${coding}\r\n\r\n0\r\n\r\n${smuggled}`;
  const shapes: [name: string, rest: string][] = [
    ['a length next to a transfer coding', `Content-Length: 6\r\n${chunked('chunked')}`],
    [
      'a transfer coding next to a length',
      `Transfer-Encoding: chunked\r\nContent-Length: 6\r\n\r\n0\r\n\r\n${smuggled}`,
    ],
    ['two different lengths', `Content-Length: 5\r\nContent-Length: 6\r\n\r\nhello${smuggled}`],
    ['a list of lengths', `Content-Length: 5, 6\r\n\r\nhello${smuggled}`],
    ['a signed length', `Content-Length: +5\r\n\r\nhello${smuggled}`],
    ['a hexadecimal length', `Content-Length: 0x5\r\n\r\nhello${smuggled}`],
    ['a negative length', `Content-Length: -1\r\n\r\nhello${smuggled}`],
    ['an unknown coding', chunked('xchunked')],
    ['a coding that is not last', chunked('chunked, identity')],
    ['another coding before chunked', chunked('gzip, chunked')],
    ['chunked twice', `Transfer-Encoding: chunked\r\n${chunked('chunked')}`],
    ['white space before the colon', `Transfer-Encoding : chunked\r\n\r\n0\r\n\r\n${smuggled}`],
    ['a folded header', `X: a\r\n Transfer-Encoding: chunked\r\n\r\n${smuggled}`],
    ['a bare carriage return', `X: a\rTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n${smuggled}`],
    ['a broken chunk size', 'Transfer-Encoding: chunked\r\n\r\nzz\r\nhello\r\n0\r\n\r\n'],
    ['a chunk longer than it says', 'Transfer-Encoding: chunked\r\n\r\n3\r\nhello\r\n0\r\n\r\n'],
    ['a null byte in a header', 'X: a\x00b\r\n\r\n'],
    ['a second Host', 'Host: b\r\n\r\n'],
    ['a second Authorization', 'Authorization: Bearer x\r\n\r\n'],
  ];
  for (const [name, rest] of shapes) {
    test(name, () => refused(`POST /web/x HTTP/1.1\r\n${authorized}${rest}`, 400));
  }

  test('a missing or invalid Host', async () => {
    for (const host of ['', 'Host: a b\r\n', 'Host: a/b\r\n', 'Host: a@b\r\n', 'Host:\r\n']) {
      await refused(`GET /web/x HTTP/1.1\r\n${host}\r\n`, 400);
    }
  });

  test('a list of hosts, with the remedy for clients of gRPC', async () => {
    const { text } = await send('GET /web/x HTTP/1.1', 'Host: 10.0.0.1:80%2C10.0.0.2:80\r\n');
    assert.match(text, /^HTTP\/1.1 400 .*grpc\.default_authority/s);
  });

  const targets = [
    'http://evil.example/web/x',
    '*',
    '/web/../mobile/v1/topics',
    '/console/..%2fweb/graphql',
    '/console/%2e%2e/web/graphql',
    '/console/.%2E/web',
    '/console\\..\\web',
    '/console/%5c..%5cweb',
    '//web/x',
    '/web//x',
    '/web/%2Fx',
    '/mobile/v1/topics/a/messages%2F..',
    '/web/%zz',
    '/web/%ff',
    '/web/a%00b',
    '/web/a%0d%0ab',
    '/web/x#y',
    '/web/\xe9',
  ];
  for (const target of targets) {
    test(`the target ${JSON.stringify(target)}`, () =>
      refused(`GET ${target} HTTP/1.1\r\n${authorized}${close}\r\n`, 400));
  }

  test('a target that Express cannot parse passes the steps too', async () => {
    for (const [index, target] of ['http://[x/', 'http://a:b:c/', 'http://'].entries()) {
      const id = `unparsed-${index}`;
      await refused(`GET ${target} HTTP/1.1\r\n${authorized}X-Request-Id: ${id}\r\nConnection: close\r\n\r\n`, 400);
      await until('it is logged', () => gateway.logs.some((line) => line['requestId'] === id));
    }
  });

  test('a URL that is not encoded gets an error that says so', async () => {
    for (const target of ['/web/é', '/web/x?name=é', '/web/a b', '/web/x?name=a b']) {
      const { text } = await send(`GET ${target} HTTP/1.1`, authorized + close);
      assert.match(text, /percent-encode it/, target);
    }
  });
});

describe('syntax and size', () => {
  test('bytes that are not HTTP get a problem document and the connection closes', async () => {
    const response = await sendRaw(gateway.port, '\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03\r\n\r\n');
    assert.deepEqual(statuses(response.text), [400]);
    assert.match(response.text, /"code":"BAD_REQUEST"/);
    assert.equal(response.end, 'closed');
  });

  test('headers over 16 KiB together, and too many of them: 431', async () => {
    const large = await send('GET /web/x HTTP/1.1', `${authorized}X: ${'x'.repeat(20_000)}\r\n`);
    assert.deepEqual(statuses(large.text), [431]);
    assert.match(large.text, /HEADERS_TOO_LARGE/);
    const many = await send('GET /web/x HTTP/1.1', `${authorized}${'a: b\r\n'.repeat(100)}`);
    assert.deepEqual(statuses(many.text), [431]);
  });

  test('headers after many others are not lost, such as the length of a body after 2,000 of them', async () => {
    const response = await send(
      'POST /web/x HTTP/1.1',
      `${authorized}${'a:\r\n'.repeat(2_100)}Content-Length: 5\r\n`,
      'hello',
    );
    assert.deepEqual(statuses(response.text), [431]);
  });

  test('a body announced as too large gets 413 before it is sent', async () => {
    const begun = gateway.web.started();
    const response = await send('POST /web/x HTTP/1.1', `${authorized}${close}Content-Length: 1025\r\n`);
    assert.deepEqual(statuses(response.text), [413]);
    assert.match(response.text, /larger than 1024 bytes.*PAYLOAD_TOO_LARGE/);
    assert.equal(gateway.web.started(), begun);
  });

  test('a client that sends a large body anyway can still read its 413', async () => {
    const response = await gateway.fetch('/web/x', { method: 'POST', body: 'x'.repeat(4 * 1024 * 1024) });
    assert.equal(response.status, 413);
  });

  test('a chunked body gets 413 once it is too large, and its upstream request ends', async () => {
    const [begun, aborted] = [gateway.web.started(), gateway.web.aborted()];
    const body = new ReadableStream({
      start(controller) {
        for (let part = 0; part < 40; part++) controller.enqueue(new Uint8Array(100));
        controller.close();
      },
    });
    const response = await gateway.fetch('/web/x', { method: 'POST', body, duplex: 'half' } as RequestInit);
    assert.equal(response.status, 413);
    assert.equal(((await response.json()) as { code: string }).code, 'PAYLOAD_TOO_LARGE');
    if (gateway.web.started() > begun) await until('it ends', () => gateway.web.aborted() > aborted);
  });

  test('after a chunked body that was too large, the connection can be reused', async () => {
    const chunk = `${(1024 * 1024).toString(16)}\r\n${'x'.repeat(1024 * 1024)}\r\n`;
    const first = `POST /web/x HTTP/1.1\r\n${authorized}Transfer-Encoding: chunked\r\n\r\n${chunk}0\r\n\r\n`;
    const { text } = await sendRaw(gateway.port, `${first}GET /web/x HTTP/1.1\r\n${authorized}${close}\r\n`);
    assert.deepEqual(statuses(text), [413, 200]);
  });

  test('a chunked body that is too large is not forwarded as an empty one over a new connection', async () => {
    const fresh = await startRunningGateway({ maxBodyBytes: 1_024 });
    const bearer = `Authorization: Bearer ${await fresh.token()}\r\n`;
    const body = `7d0\r\n${'x'.repeat(2_000)}\r\n0\r\n\r\n`;
    const bytes = `POST /web/x HTTP/1.1\r\nHost: a\r\n${bearer}${close}Transfer-Encoding: chunked\r\n\r\n${body}`;
    assert.deepEqual(statuses((await sendRaw(fresh.port, bytes)).text), [413]);
    assert.deepEqual(fresh.web.received, []);
    await fresh.stop();
  });

  test('a body of exactly the limit passes, with a length and chunked', async () => {
    const body = 'x'.repeat(1_024);
    assert.equal((await gateway.fetch('/web/x', { method: 'POST', body })).status, 200);
    const stream = new Blob([body]).stream();
    const init = { method: 'POST', body: stream, duplex: 'half' } as RequestInit;
    assert.equal((await gateway.fetch('/web/x', init)).status, 200);
  });
});

describe('a client that reads nothing until it has sent everything still gets its response', () => {
  // More than the kernel buffers on both sides.
  const flood = 'x'.repeat(16 * 1024 * 1024);
  const floods: [where: string, bytes: () => string, status: number][] = [
    [
      'after an upgrade',
      () => `GET /mobile/v1/x HTTP/1.1\r\n${authorized}Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n`,
      426,
    ],
    ['after broken syntax', () => 'GET /web/x HTTP/1.1\r\nbroken\r\n\r\n', 400],
    ['in headers', () => `GET /web/x HTTP/1.1\r\n${authorized}X: `, 431],
    [
      'in a body with a length',
      () => `POST /web/x HTTP/1.1\r\n${authorized}${close}Content-Length: ${flood.length}\r\n\r\n`,
      413,
    ],
    [
      'in a chunked body',
      () => `POST /web/x HTTP/1.1\r\n${authorized}Transfer-Encoding: chunked\r\n\r\n${flood.length.toString(16)}\r\n`,
      413,
    ],
  ];
  for (const [where, bytes, status] of floods) {
    test(`${where}: ${status}`, async () => {
      const keepsConnection = where === 'in a chunked body';
      const options = keepsConnection ? { readLate: true, responses: 1 } : { readLate: true };
      const response = await sendRaw(gateway.port, bytes() + flood, options);
      assert.deepEqual(statuses(response.text).slice(0, 1), [status]);
      // A reset can overtake the response on its way, but not on a single machine.
      if (status !== 413) assert.equal(response.end, 'closed');
    });
  }
});

describe('slow senders', () => {
  let impatient: RunningGateway;
  let token: string;
  before(async () => {
    impatient = await startRunningGateway({ requestTimeoutMs: 300 });
    token = `Host: a\r\nAuthorization: Bearer ${await impatient.token()}\r\n`;
  });
  after(() => impatient.stop());

  const stalls: [name: string, bytes: () => string][] = [
    ['in the headers', () => 'GET /web/x HTTP/1.1\r\nHost: a\r\n'],
    ['in a body with a length', () => `POST /web/x HTTP/1.1\r\n${token}Content-Length: 10\r\n\r\nhello`],
    ['in a long body', () => `POST /web/x HTTP/1.1\r\n${token}Content-Length: 100000\r\n\r\nhello`],
    ['in a chunked body', () => `POST /web/x HTTP/1.1\r\n${token}Transfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n`],
  ];
  for (const [where, bytes] of stalls) {
    test(`${where}: 408, and the connection closes`, async () => {
      const { text, end } = await sendRaw(impatient.port, bytes());
      assert.deepEqual(statuses(text), [408]);
      assert.match(text, /REQUEST_TIMEOUT/);
      assert.equal(end, 'closed');
      await until('the upstream is freed', () => impatient.web.aborted() === impatient.web.started());
    });
  }

  test('before the first byte: the connection closes without a response', async () => {
    const { text, end } = await sendRaw(impatient.port, '');
    assert.deepEqual([text, end], ['', 'closed']);
  });

  for (const [where, length, restLength] of [
    ['the headers', 0, 2],
    ['a short body', 10, 5],
    ['a long body', 100_000, 5],
  ]) {
    test(`a request is not executed if the rest of ${where} arrives after its 408`, async () => {
      const next = `GET /web/next HTTP/1.1\r\n${token}${close}\r\n`;
      // With the token cached, a request is admitted as soon as it is handled.
      await sendRaw(impatient.port, next);
      const bytes = `POST /web/late HTTP/1.1\r\n${token}Content-Length: ${length}\r\n\r\n${'x'.repeat(length)}`;
      const before = impatient.web.received.length;
      const socket = connect({ port: impatient.port, host: '127.0.0.1', allowHalfOpen: true }).on('error', () => {});
      socket.write(bytes.slice(0, -restLength));
      assert.deepEqual(statuses(String(await once(socket, 'data'))), [408]);
      socket.write(bytes.slice(-restLength));
      await sendRaw(impatient.port, next);
      await sendRaw(impatient.port, next);
      socket.destroy();
      assert.deepEqual(
        impatient.web.received.slice(before).map(({ url }) => url),
        ['/web/next', '/web/next'],
      );
    });
  }
});

test('pipelined requests are handled in order', async () => {
  const finish: (() => void)[] = [];
  gateway.mobile.respondWith((_request, response) => void finish.push(() => response.end()));
  const begun = gateway.mobile.started();
  const one = `GET /mobile/v1/x HTTP/1.1\r\n${authorized}`;
  const responses = sendRaw(gateway.port, `${one}\r\n${one}\r\n${one}${close}\r\n`);
  for (let open = 1; open <= 3; open++) {
    await until('the next one has begun', () => finish.length === open);
    assert.equal(gateway.mobile.started() - begun, open);
    finish.at(-1)?.();
  }
  assert.deepEqual(statuses((await responses).text), [200, 200, 200]);
});

for (const when of ['before', 'after']) {
  test(`a request that is sent ${when} the last response of its connection is not handled`, async () => {
    // With the token cached, a request is admitted as soon as it is handled.
    await send('GET /web/x HTTP/1.1', authorized + close);
    const begun = gateway.web.started();
    const head = 'POST /web/x HTTP/1.1\r\nHost: a b\r\nContent-Length: 5\r\n\r\n';
    const rest = `helloDELETE /web/x HTTP/1.1\r\n${authorized}\r\n`;
    const socket = connect(gateway.port, '127.0.0.1').on('error', () => {});
    const closed = new Promise((resolve) => socket.once('close', resolve));
    socket.write(when === 'before' ? head + rest : head);
    assert.deepEqual(statuses(String(await once(socket, 'data'))), [400]);
    if (when === 'after') socket.write(rest);
    await closed;
    await send('GET /web/x HTTP/1.1', authorized + close);
    assert.equal(gateway.web.started() - begun, 1);
  });
}

test('a connection on which more than 1,000 pipelined requests wait is closed', async () => {
  const held: (() => void)[] = [];
  gateway.mobile.respondWith((_request, response) => void held.push(() => response.end()));
  const first = `GET /mobile/v1/x HTTP/1.1\r\n${authorized}\r\n`;
  const waiting = (count: number): string => 'GET /none HTTP/1.1\r\nHost: a\r\n\r\n'.repeat(count);
  const last = `GET /none HTTP/1.1\r\nHost: a\r\n${close}\r\n`;
  const allowed = sendRaw(gateway.port, first + waiting(999) + last);
  await until('the first one is held', () => held.length === 1);
  held[0]?.();
  assert.equal(statuses((await allowed).text).length, 1_001);
  const { text, end } = await sendRaw(gateway.port, first + waiting(1_001));
  assert.deepEqual([text, end === 'open'], ['', false]);
});

for (const [name, first, handshake] of [
  ['a request', '', ''],
  ['a request with an unknown expectation', 'Expect: more\r\n', ''],
  ['a request, and announces a body,', '', 'Content-Length: 5\r\n'],
]) {
  test(`a handshake that is pipelined behind ${name} closes the connection`, async () => {
    const start = 'GET /web/graphql HTTP/1.1\r\nHost: a\r\n';
    const upgrade = `Connection: upgrade\r\nUpgrade: websocket\r\n${handshake}`;
    const { text, end } = await sendRaw(gateway.port, `${start}${first}\r\n${start}${upgrade}\r\n`);
    assert.notEqual(end, 'open');
    assert.ok(!statuses(text).includes(101), text);
  });
}

for (const accept of ['application/json', 'text/event-stream']) {
  test(`a client that closes its side after a complete request gets its ${accept}`, async () => {
    const received = gateway.web.received.length;
    const request = `POST /web/x HTTP/1.1\r\n${authorized}Accept: ${accept}\r\nContent-Length: 5\r\n\r\nhello`;
    const { text, end } = await sendRaw(gateway.port, request, { halfClose: true });
    assert.deepEqual(statuses(text).slice(-1), [200]);
    assert.equal(end, 'closed');
    assert.equal(gateway.web.received.length, received + 1);
  });
}

test('a body that ends too early gets 400', async () => {
  const request = `POST /web/x HTTP/1.1\r\n${authorized}Content-Length: 5\r\n\r\nhell`;
  const { text, end } = await sendRaw(gateway.port, request, { halfClose: true });
  assert.deepEqual([statuses(text), end], [[400], 'closed']);
});

test('CONNECT is rejected', async () => {
  const response = await send('CONNECT evil.example:443 HTTP/1.1', 'Host: evil.example:443\r\n');
  assert.deepEqual(statuses(response.text), [405]);
});

test('unknown paths get 404, unknown methods 405', async () => {
  const unknown = await gateway.fetch('/nowhere');
  assert.equal(unknown.status, 404);
  const wrong = await gateway.fetch('/console/', { method: 'POST' });
  assert.equal(wrong.status, 405);
  assert.equal(wrong.headers.get('allow'), 'GET, HEAD');
  const trace = await send('TRACE /web/x HTTP/1.1', authorized + close);
  assert.deepEqual(statuses(trace.text), [405]);
});

test('clients that reset their connections at any moment do no harm', async () => {
  const request = `POST /web/x HTTP/1.1\r\n${authorized}Content-Length: 10\r\n\r\nhello`;
  for (let length = 0; length < request.length; length += 7) {
    await new Promise<void>((resolve) => {
      const socket = connect({ port: gateway.port, host: '127.0.0.1' }, () => {
        socket.write(request.slice(0, length), () => socket.resetAndDestroy());
      });
      socket.once('close', () => resolve());
      socket.on('error', () => {});
    });
  }
  assert.equal((await gateway.fetch('/web/x')).status, 200);
});
