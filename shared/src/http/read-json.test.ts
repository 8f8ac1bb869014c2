import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { readJson } from './read-json.ts';

function requestOf(chunks, headers = {}) {
  const body = Readable.from(chunks.map((chunk) => Buffer.from(chunk)));
  return Object.assign(body, { headers: { 'content-type': 'application/json', ...headers } });
}

test('a body of several chunks is read up to the limit, and rejected one byte above it', async () => {
  assert.deepEqual(await readJson(requestOf(['{"a"', ':1}']), 7), { a: 1 });
  await assert.rejects(readJson(requestOf(['{"a"', ':1}']), 6), { code: 'PAYLOAD_TOO_LARGE' });
});

test('case and parameters of the content type do not matter; other types and compression are rejected', async () => {
  assert.equal(await readJson(requestOf(['1'], { 'content-type': 'Application/JSON ; charset=utf-8' }), 9), 1);
  for (const headers of [
    { 'content-type': 'text/plain' },
    { 'content-type': undefined },
    { 'content-encoding': 'gzip' },
  ])
    await assert.rejects(readJson(requestOf(['1'], headers), 9), { code: 'UNSUPPORTED_MEDIA_TYPE' });
});

test('a request that is aborted before or while it is read is rejected', async () => {
  const before = requestOf(['1']).destroy();
  await once(before, 'close');
  await assert.rejects(readJson(before, 9), { code: 'BAD_REQUEST' });
  const during = requestOf(['1']);
  const reading = readJson(during, 9);
  during.destroy();
  await assert.rejects(reading, { code: 'BAD_REQUEST' });
});
