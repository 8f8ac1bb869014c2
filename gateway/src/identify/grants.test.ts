import assert from 'node:assert/strict';
import { test } from 'node:test';
import { claims as schema } from '@grapevine/shared/config/gateway/claims-schema.ts';
import type { Caller, Claims } from '../request/caller.ts';
import { callerOf } from './claims.ts';
import { mainIssuerOf } from './tokens/issuers.ts';

function callerWith(config: object, claims: Claims): Caller {
  return callerOf(
    { sub: 'ada', ...claims },
    mainIssuerOf({ issuers: {}, issuer: 'grapevine', claims: schema.parse(config) }),
  );
}

test('a grant contains the encoded principal, whichever claim names it', () => {
  const everyone = ['messages:read:users/{sub}/*'];
  const segments = {
    ada: 'ada',
    '*': ':2A',
    'a/b': 'a:2Fb',
    'a:2Fb': 'a:3A2Fb',
    'a cluster:admin': 'a:20cluster:3Aadmin',
  };
  for (const [sub, segment] of Object.entries(segments)) {
    assert.deepEqual(callerWith({ everyone }, { sub }).scopes, [`messages:read:users/${segment}/*`]);
  }
  assert.deepEqual(callerWith({ everyone, subject: 'oid' }, { oid: '7' }).scopes, ['messages:read:users/7/*']);
});

test('each value of a claim gives one scope, and other values give none', () => {
  const topicsFor = (rooms: unknown): string[] =>
    callerWith({ everyone: ['messages:read:{app.rooms}'] }, { app: { rooms } }).scopes.map((scope) => scope.slice(14));
  assert.deepEqual(topicsFor(['b', 'a', 7, '*', 'a.dead']), ['7', ':2A', 'a', 'a:2Edead', 'b']);
  assert.deepEqual(topicsFor('team a'), ['team:20a']);
  for (const rooms of [undefined, null, '', [], [''], true, {}, [['a']], 0.5, 2 ** 53, '\ud800']) {
    assert.deepEqual(topicsFor(rooms), [], JSON.stringify(rooms));
  }
});

test('the grants for a value may contain other claims, and scopes for own services', () => {
  const config = { grants: { role: { admin: ['messages:write:{https://example.com/org}/{sub}.log', 'orders:read'] } } };
  const claims = { 'https://example.com/org': ['x', 'y'], scope: 'openid' };
  const admin = callerWith(config, { ...claims, role: 'admin' });
  assert.deepEqual(admin.scopes, ['messages:write:x/ada.log', 'messages:write:y/ada.log']);
  assert.deepEqual(admin.ownScopes, ['openid', 'orders:read']);
  assert.deepEqual(callerWith(config, { ...claims, role: 'guest' }).scopes, []);
});

test('placeholders in a token itself are not filled', () => {
  assert.deepEqual(callerWith({}, { scope: 'messages:read:users/{sub}/*' }).scopes, []);
});

test('a token whose grants exceed a limit is rejected with the reason', () => {
  const many = Array.from({ length: 500 }, (_, room) => `room-${room}`);
  const rejections: [template: string, rooms: unknown, message: RegExp][] = [
    ['messages:read:{rooms}', '/'.repeat(67), /messages:read:\{rooms\} gives a topic of more than 200 characters/],
    ['messages:read:{rooms}', many, /its scopes have \d+ characters, expected at most 8000/],
    ['messages:read:{rooms}/{rooms}/{rooms}', many, /gives 125000000 scopes/],
  ];
  for (const [template, rooms, message] of rejections) {
    assert.throws(() => callerWith({ everyone: [template] }, { rooms }), { code: 'UNAUTHENTICATED', message });
  }
});

test('the configuration rejects a placeholder that could reach the topics of other values', () => {
  for (const topic of ['users/{sub}*', '{a}{b}', '{a}-{b}', '{a}:x', '{}', '{sub', 'é/{sub}']) {
    const { error } = schema.safeParse({ everyone: [`messages:read:${topic}`] });
    assert.match(String(error?.issues[0]?.message), /a value may stand only in the topic of a scope/, topic);
  }
  for (const scope of ['{role}', 'messages:{right}', 'orders:{sub}', 'cluster:read:{sub}']) {
    assert.equal(schema.safeParse({ everyone: [scope] }).success, false, scope);
  }
});
