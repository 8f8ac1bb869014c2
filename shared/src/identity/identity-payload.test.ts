import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodePayload, encodePayload } from './identity-payload.ts';

const payload = { sub: 'ada ,"scp":["x"]}', aud: 'bff', iat: 5, scp: ['messages:read', 'messages:write:a/*'] };
const start = String.raw`{"sub":"ada ,\"scp\":[\"x\"]}","scp":["messages:read","messages:write:a/*"],"aud":"bff","iat":5`;

test('a payload has its scopes once, and not at the end, where release 0.3.0 would remove them', () => {
  assert.equal(encodePayload(payload), `${start}}`);
  assert.deepEqual(decodePayload(`${start}}`), payload);
});

test('a payload of release 0.3.0 that begins with further scopes grants all of them', () => {
  const poster = { ...payload, scp: [...payload.scp, 'messages:post:rooms/*', 'cluster:audit'] };
  assert.deepEqual(decodePayload(`{"scp":["messages:post:rooms/*","cluster:audit"],${start.slice(1)}}`), poster);
});

test('release 0.3.0 sees neither messages:share nor messages:post for its topics', () => {
  const scopesOf030 = (text) => [...JSON.parse(text).scp, ...JSON.parse(/^\{"scp":(\[[^\]]*\]),/.exec(text)[1])];
  for (const [scopes, visible] of [
    ['messages:post:rooms/* messages:post:boards/1 messages:share:boards/*', ['messages:post:rooms/*']],
    ['cluster:audit messages:post messages:share:boards/1', ['cluster:audit']],
    ['messages:post:rooms/* messages:share', []],
  ]) {
    const sharer = { ...payload, scp: [...payload.scp, ...scopes.split(' ')] };
    const text = encodePayload(sharer);
    assert.deepEqual(scopesOf030(text), [...payload.scp, ...visible]);
    assert.deepEqual(decodePayload(text), sharer);
  }
});
