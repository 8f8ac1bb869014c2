import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodePayload } from './identity-payload.ts';

const payload = { sub: 'ada ,"scp":["x"]}', scp: ['messages:read', 'messages:write:a/*'], aud: 'bff', iat: 5 };
const text = JSON.stringify(payload);

test('a subject that looks like JSON grants nothing', () => {
  assert.deepEqual(decodePayload(text), payload);
});
