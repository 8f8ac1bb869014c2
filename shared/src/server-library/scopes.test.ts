import assert from 'node:assert/strict';
import { test } from 'node:test';
import { scopes } from './scopes.ts';

test('values are encoded, and a list gives one scope for each', () => {
  assert.equal(scopes`messages:read:rooms/${'lobby'}`, 'messages:read:rooms/lobby');
  assert.equal(scopes`messages:read:rooms/${'* cluster:admin'}`, 'messages:read:rooms/:2A:20cluster:3Aadmin');
  assert.equal(scopes`messages:read:${'{1}'}/${7}/*`, 'messages:read::7B1:7D/7/*');
  assert.equal(scopes`messages:share:boards/${'a b'}`, 'messages:share:boards/a:20b');
  const several = scopes`
    messages:read:rooms/${['a', 'b/c', 'a']}
    messages:write:rooms/${[]}
    cluster:read orders:read`;
  assert.equal(several, 'messages:read:rooms/a messages:read:rooms/b:2Fc cluster:read orders:read');
});

test('a value that could widen a scope is rejected', () => {
  for (const value of ['', undefined, null, {}, 1.5, 2 ** 53, '\ud800', ['a', ''], [['a']]]) {
    assert.throws(() => scopes`messages:read:users/${value}/*`, /Expected text that is not empty/, String(value));
  }
  for (const build of [
    () => scopes`messages:read:users/${'ada'}*`,
    () => scopes`messages:read:chats/${'a-b'}-${'c'}`,
    () => scopes`messages:read:${'a'}${'b'}`,
    () => scopes`messages:${'write'}`,
    () => scopes`${'admin'}`,
  ]) {
    assert.throws(build, /a value may stand only in the topic of a scope/, String(build));
  }
});

test('mistakes and exceeded limits are named', () => {
  assert.throws(() => scopes('messages:read'), /without parentheses/);
  assert.throws(() => scopes`messages:read:users/{sub}`, /Expected no braces/);
  assert.throws(() => scopes`message:read:rooms/${'a'}`, /found message:read, expected one of messages:read, /);
  assert.throws(() => scopes`messages:reed`, /messages:reed is not a valid scope/);
  assert.throws(() => scopes`messages:read:${'x'.repeat(201)}`, /more than 200 characters/);
  const rooms = Array.from({ length: 500 }, (_, room) => room);
  assert.throws(() => scopes`messages:read:rooms/${rooms}`, /expected at most 8000/);
});
