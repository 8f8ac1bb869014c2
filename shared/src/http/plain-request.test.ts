import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readPlainRequest } from './plain-request.ts';

const read = (text: string) => readPlainRequest(Buffer.from(text, 'latin1'), 200, 10);

test('reads method, target, headers and body', () => {
  const text = 'POST /a?b=c HTTP/1.1\r\nHost: h\r\nx-name: J\xf6rg, 5\r\ncontent-length: 2\r\n\r\nhi';
  const headers = { host: 'h', 'x-name': 'J\xf6rg, 5', 'content-length': '2' };
  assert.deepEqual(read(text), { method: 'POST', url: '/a?b=c', headers, body: Buffer.from('hi') });
  const noBody = read('GET / HTTP/1.1\r\nconnection: keep-alive\r\n\r\n');
  assert.ok(typeof noBody === 'object');
  assert.equal(noBody.body.length, 0);
});

test('reads an empty header, which BFFs send with every request', () => {
  const { headers } = read('GET / HTTP/1.1\r\ngrapevine-watermarks: \r\n\r\n');
  assert.deepEqual(headers, { 'grapevine-watermarks': '' });
});

test('waits for the rest of a request', () => {
  const text = 'POST / HTTP/1.1\r\ncontent-length: 2\r\n\r\nhi';
  for (let length = 1; length < text.length; length++) assert.equal(read(text.slice(0, length)), 'incomplete');
});

test('leaves everything that parsers may interpret differently', () => {
  const others = [
    'GET / HTTP/1.0\r\nhost: h\r\n\r\n',
    'GET http://h/ HTTP/1.1\r\nhost: h\r\n\r\n',
    'DELETE / HTTP/1.1\r\nhost: h\r\n\r\n',
    'GET / HTTP/1.1\r\n\r\n',
    'GET / HTTP/1.1\nhost: h\n\r\n\r\n',
    'GET / HTTP/1.1\r\nhost: h\r\nhost: i\r\n\r\n',
    'GET / HTTP/1.1\r\nhost: h\r\nHOST: h\r\n\r\n',
    'GET / HTTP/1.1\r\nhost : h\r\n\r\n',
    'GET / HTTP/1.1\r\nhost:  h\r\n\r\n',
    'GET / HTTP/1.1\r\nhost: h\t\r\n\r\n',
    'GET / HTTP/1.1\r\nhost: h\r\n folded\r\n\r\n',
    'GET / HTTP/1.1\r\nhost: a\rb\r\n\r\n',
    'GET / HTTP/1.1\r\nhost: a\0b\r\n\r\n',
    'GET / HTTP/1.1\r\nconstructor: a\r\n\r\n',
    'GET / HTTP/1.1\r\nconnection: close\r\n\r\n',
    'GET / HTTP/1.1\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n',
    'POST / HTTP/1.1\r\ntransfer-encoding: chunked\r\n\r\n0\r\n\r\n',
    'POST / HTTP/1.1\r\ntransfer-encoding: chunked\r\ncontent-length: 1\r\n\r\n0\r\n\r\n',
    'POST / HTTP/1.1\r\nexpect: 100-continue\r\ncontent-length: 1\r\n\r\n',
    'POST / HTTP/1.1\r\ncontent-length: +1\r\n\r\na',
    'POST / HTTP/1.1\r\ncontent-length: 1, 1\r\n\r\na',
  ];
  for (const text of others) assert.equal(read(text), 'other', text);
});

test('leaves requests above the limits, and several at once', () => {
  assert.equal(read(`GET / HTTP/1.1\r\nhost: ${'h'.repeat(200)}\r\n\r\n`), 'other');
  assert.equal(read('a'.repeat(201)), 'other');
  assert.equal(read('POST / HTTP/1.1\r\ncontent-length: 11\r\n\r\n'), 'other');
  assert.equal(read('GET / HTTP/1.1\r\nhost: h\r\n\r\nGET / HTTP/1.1\r\nhost: h\r\n\r\n'), 'other');
});
