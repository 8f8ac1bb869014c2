import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UnsecuredJWT } from 'jose';
import { allowedBase } from './tokens.ts';

const scopesBelow = (prefix) => [`messages:read:${prefix}*`, `messages:post:${prefix}*`];
const baseOf = (...claims) =>
  allowedBase(
    claims.map((one) => new UnsecuredJWT(one).encode()),
    'load/1/',
  );

test('the prefix of a token is found in scope and scp, as text or list', () => {
  const scopes = scopesBelow('rooms/');
  for (const name of ['scope', 'scp']) {
    for (const value of [scopes, scopes.join(' ')]) assert.equal(baseOf({ [name]: value }), 'rooms/');
  }
});

test('the narrowest token decides, wherever it is', () => {
  assert.equal(baseOf({ scp: scopesBelow('rooms/') }, { scp: scopesBelow('rooms/eu/') }), 'rooms/eu/');
});
