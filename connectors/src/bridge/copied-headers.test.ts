import assert from 'node:assert/strict';
import { test } from 'node:test';
import { headersOfCopy, partsInHeaders } from './copied-headers.ts';
import { jobOf } from './outgoing/job.fixture.ts';

test('headers, key and content type are the same after a copy and back', () => {
  const headers = { trace: 'a1', odd: ' two\nlines', empty: '', 'content-type': 'not the type of the body' };
  for (const key of ['order-17', ' Bestellung\n17 ', undefined]) {
    const copy = headersOfCopy(jobOf('4 crates', { key, headers, contentType: 'text/csv' }), ['a', 'b']);
    for (const value of Object.values(copy)) assert.match(value, /^\S(.*\S)?$/);
    assert.equal(copy['grapevine-path'], 'a b');
    assert.deepEqual(partsInHeaders(copy), {
      contentType: 'text/csv',
      headers,
      ...(key === undefined ? {} : { key }),
    });
  }
});

test('the time of a delivery applies to the message, not to its copy', () => {
  const headers = { 'grapevine-delay-ms': '5000', 'grapevine-group': 'invoices' };
  assert.deepEqual(partsInHeaders(headersOfCopy(jobOf('x', { headers }), [])).headers, {});
});

test('what other programs wrote into our headers is ignored if it is not understood', () => {
  for (const text of ['{', 'null', '17', '{"key": 1, "headers": "x"}']) {
    assert.deepEqual(partsInHeaders({ 'grapevine-others': text, a: 'b' }), { headers: { a: 'b' } });
  }
});
