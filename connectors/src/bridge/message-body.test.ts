import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bodyOf } from './message-body.ts';

test('text that claims to be base64 and is not is copied as it is, as readers of the topic get it', () => {
  const bytesFor = (text) => Buffer.from(bodyOf({ text, headers: { 'content-transfer-encoding': 'Base64' } }));
  assert.deepEqual(bytesFor('/wAK'), Buffer.of(0xff, 0, 0x0a));
  assert.equal(String(bytesFor('{"crates": 4}')), '{"crates": 4}');
});
