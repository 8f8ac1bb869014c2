import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeMessage, encodeMessage } from '@grapevine/cluster-node/network/wire/codec.ts';
import { DecodeError } from '@grapevine/shared/encoding/decode-error.ts';
import fc from '../fixtures/fast-check.ts';
import { messages } from './arbitrary-messages.ts';

test('every message is unchanged after encoding and decoding', async () => {
  await fc.assert(
    fc.property(messages, (message) => assert.deepEqual(decodeMessage(encodeMessage(message)), message)),
    {
      numRuns: 300,
    },
  );
});

test('no encoded message is a prefix of another', async () => {
  await fc.assert(
    fc.property(messages, fc.nat(), (message, cut) => {
      const bytes = encodeMessage(message);
      assert.throws(() => decodeMessage(bytes.subarray(0, cut % bytes.length)), DecodeError);
    }),
    { numRuns: 300 },
  );
});
