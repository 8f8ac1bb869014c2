import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodePayload, encodePayload } from './identity-payload.ts';

const payload = { sub: 'ada ,"scp":["x"]}', aud: 'bff', iat: 5, scp: ['messages:read', 'messages:write:a/*'] };
const start = String.raw`{"sub":"ada ,\"scp\":[\"x\"]}","scp":["messages:read","messages:write:a/*"],"aud":"bff","iat":5`;

test('a payload has its scopes once, and not at the end, where release 0.2.0 would remove them', () => {
  assert.equal(encodePayload(payload), `${start}}`);
  assert.deepEqual(decodePayload(`${start}}`), payload);
});

test('a payload of release 0.2.0 that repeats some scopes grants all of them', () => {
  assert.deepEqual(decodePayload(`${start},"scp":["messages:read"]}`), payload);
  assert.deepEqual(decodePayload(`${start},"scp":[]}`), payload);
});

test('scopes that release 0.2.0 does not know are hidden from its parser, and from ours they are not', () => {
  const poster = { ...payload, scp: [...payload.scp, 'messages:post:rooms/*', 'messages:post:news'] };
  const text = encodePayload(poster);
  assert.deepEqual(JSON.parse(text), payload);
  assert.deepEqual(decodePayload(text), poster);
});
