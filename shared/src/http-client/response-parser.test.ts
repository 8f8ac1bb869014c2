import assert from 'node:assert/strict';
import { request } from 'node:http';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import { SeededRandom } from '../random.ts';
import { MalformedResponse, ResponseHeads } from './response-head.ts';
import { ResponseParser } from './response-parser.ts';

/** One for all tests, so that each response meets the lines of another. */
const heads = new ResponseHeads();

/** Reads the parts of a response, after which the server closes the connection. */
function parse(parts: readonly string[], method = 'GET') {
  const found = { statuses: [], headers: {}, body: '', keepsAlive: false, extra: undefined };
  const parser = new ResponseParser(heads, method, {
    onHead({ status, headers, keepsAlive }) {
      found.statuses.push(status);
      Object.assign(found, { headers, keepsAlive });
    },
    onBody(chunk) {
      found.body += chunk.toString('latin1');
    },
  });
  for (const part of parts) {
    if (found.extra === undefined) found.extra = parser.read(Buffer.from(part, 'latin1'));
    else found.extra += part.length;
  }
  if (parser.endsWithConnection) found.extra = 0;
  return found;
}

const ok = 'HTTP/1.1 200 OK\r\n';
const chunked = `${ok}Transfer-Encoding: chunked\r\n\r\n`;
const valid = [
  [`${ok}Content-Length: 5\r\n\r\nhello`, { statuses: [200], body: 'hello', keepsAlive: true, extra: 0 }],
  [`${ok}Content-Length: 2\r\n\r\nhello`, { body: 'he', extra: 3 }],
  [`${ok}Content-Length: 9\r\n\r\nhello`, { body: 'hello', extra: undefined }],
  [`${ok}Content-Length: ${'0'.repeat(19)}1\r\n\r\na`, { body: 'a', extra: 0 }],
  [`${chunked}${'0'.repeat(15)}1\r\na\r\n0\r\n\r\n`, { body: 'a', extra: 0 }],
  [`${ok}\r\nhello`, { body: 'hello', keepsAlive: false, extra: 0 }],
  [`${chunked}2\r\nhe\r\n00A;a="b"\r\nllo\r\n\r\nabc\r\n0\r\n\r\n`, { body: 'hello\r\n\r\nabc', extra: 0 }],
  [`${chunked}1\r\na\r\n0\r\nSum: 1\r\n\r\nb`, { body: 'a', keepsAlive: true, extra: 1 }],
  [`${chunked}1\r\na\r\n0\r\n`, { body: 'a', extra: undefined }],
  [`${ok}Transfer-Encoding: gzip\r\nTransfer-Encoding: Chunked\r\n\r\n0\r\n\r\n`, { body: '', extra: 0 }],
  [`${ok}Transfer-Encoding: notchunked\r\n\r\n0\r\n\r\n`, { body: '0\r\n\r\n', keepsAlive: false }],
  [`HTTP/1.1 103 Early Hints\r\nLink: a\r\n\r\n${ok}Content-Length: 1\r\n\r\na`, { statuses: [103, 200], body: 'a' }],
  ['HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\n\r\nframe', { statuses: [101], body: '', extra: 5 }],
  ['HTTP/1.1 204\r\n\r\n', { statuses: [204], keepsAlive: true, extra: 0 }],
  ['HTTP/1.1 304 \r\nContent-Length: 5\r\n\r\n', { statuses: [304], keepsAlive: false, extra: 0 }],
  [`\r\n${ok}Content-Length: 0\r\nConnection: a, Close\r\n\r\n`, { keepsAlive: false, extra: 0 }],
  ['HTTP/1.0 200 OK\r\nContent-Length: 0\r\n\r\n', { keepsAlive: false }],
  ['HTTP/1.0 200 OK\r\nContent-Length: 0\r\nConnection: Keep-Alive\r\n\r\n', { keepsAlive: true }],
  [
    `${ok}A:\t \xa0b\xa0 \r\na:c\r\nA: d\r\nEmpty:\r\nConstructor: e\r\n__proto__: f\r\n\r\n`,
    { headers: { a: ['\xa0b\xa0', 'c', 'd'], empty: '', constructor: 'e' } },
  ],
];

test('reads a response in the same way wherever its bytes are divided', () => {
  for (const [text, expected] of valid) {
    const whole = parse([text]);
    assert.deepEqual(whole, { ...whole, ...expected }, text);
    assert.deepEqual(parse([...text]), whole, text);
    for (let at = 1; at < text.length; at++) assert.deepEqual(parse([text.slice(0, at), text.slice(at)]), whole, text);
  }
});

test('a response to HEAD has no body', () => {
  const { body, extra } = parse([`${ok}Content-Length: 5\r\n\r\n`], 'HEAD');
  assert.deepEqual({ body, extra }, { body: '', extra: 0 });
});

test('rejects what is not HTTP, or could be read in two ways, without waiting for more', () => {
  const malformed = [
    'SSH-2.0-OpenSSH\r\n',
    'HTTP/1.1 200 OK\nContent-Length: 0\n\n',
    'HTTP/1.1 20 OK\r\n\r\n',
    'HTTP/1.1 2000\r\n\r\n',
    'HTTP/2.0 200 OK\r\n\r\n',
    ...['A : b', ': b', 'A', 'A: b\r\n c', 'A: b\rC: d', 'A: b\nC: d', 'A: \0', `A: ${'b'.repeat(16_384)}`].map(
      (line) => `${ok}${line}\r\n\r\n`,
    ),
    ...[
      '',
      '+1',
      '1, 1',
      '0x1',
      '1e1',
      '1'.repeat(16),
      '1\r\nContent-Length: 1',
      '1\r\nTransfer-Encoding: chunked',
    ].map((length) => `${ok}Content-Length: ${length}\r\n\r\n`),
    ...['\r\n', '-1\r\n', '0x1\r\n', '1 2\r\n', '1;a\nb\r\n', `${'f'.repeat(14)}\r\n`, '1\r\nab\r\n', '1\na'].map(
      (body) => chunked + body,
    ),
    `${chunked}1;${'a'.repeat(16_384)}`,
    `${chunked}0\r\n${'A: b\r\n'.repeat(3_000)}`,
  ];
  for (const text of malformed) {
    assert.throws(() => parse([text]), MalformedResponse, text);
    if (text.length < 100) assert.throws(() => parse([...text]), MalformedResponse, text);
  }
});

/** What Node's own client reads; undefined if it rejects the response. */
function parseWithNode(text: string) {
  const socket = new Duplex({ read() {}, write: (_chunk, _encoding, done) => done() });
  return new Promise((resolve) => {
    const outgoing = request({ createConnection: () => socket }, (response) => {
      let body = '';
      response.setEncoding('latin1').on('data', (chunk) => {
        body += chunk;
      });
      response.on('error', () => resolve(undefined)).on('end', () => resolve({ status: response.statusCode, body }));
    });
    outgoing.on('error', () => resolve(undefined)).on('close', () => setImmediate(resolve, undefined));
    outgoing.end(() => {
      socket.push(text, 'latin1');
      socket.push(null);
    });
  });
}

test("if Node's parser accepts a changed response too, both find the same status and body", async () => {
  const random = new SeededRandom(1);
  const pick = (items) => items[random.below(items.length)];
  let compared = 0;
  for (let run = 0; run < 3_000; run++) {
    const [original] = pick(valid);
    const at = random.below(original.length);
    const text =
      original.slice(0, at) + pick(['', ...'\r\n \t:;,01aA\xff', '\r\n']) + original.slice(at + pick([0, 1]));
    let ours: ReturnType<typeof parse>;
    try {
      ours = parse([text]);
    } catch (error) {
      assert.ok(error instanceof MalformedResponse, text);
      continue;
    }
    const theirs = await parseWithNode(text);
    if (theirs === undefined) continue;
    compared++;
    assert.notEqual(ours.extra, undefined, JSON.stringify(text));
    assert.deepEqual({ status: ours.statuses.at(-1), body: ours.body }, theirs, JSON.stringify(text));
  }
  assert.ok(compared > 300, `compared only ${compared}`);
});
