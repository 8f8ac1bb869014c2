import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodePayload } from './identity-payload.ts';

const payload = { sub: 'ada ,"scp":["x"]}', scp: ['messages:read', 'messages:write:a/*'], aud: 'bff', iat: 5 };
const text = JSON.stringify(payload);

test('a subject that looks like JSON grants nothing', () => {
  assert.deepEqual(decodePayload(text), payload);
});

test('a payload of release 0.4.0 with three members for scopes grants all of them', () => {
  const further = ['messages:post:boards/1', 'messages:share:boards/*'];
  assert.deepEqual(decodePayload(`{"scp":[],"scp":${JSON.stringify(further)},${text.slice(1)}`), {
    ...payload,
    scp: [...payload.scp, ...further],
  });
});
