import assert from 'node:assert/strict';
import { test } from 'node:test';
import { claims as schema } from '@grapevine/shared/config/gateway/claims-schema.ts';
import { CellAssignment } from './cell-assignment.ts';
import { scopesIn, subjectIn, tokenIdOf } from './claims.ts';
import { unmetClaim } from './required-claims.ts';

const own = schema.parse(undefined);

test('scopes are accepted in the formats of different issuers', () => {
  const read = ['messages:read'];
  const granted: [claims: object, scopes: readonly string[]][] = [
    [{ scope: 'messages:read openid' }, read],
    [{ scope: ['messages:read', 'openid'] }, read],
    [{ scp: 'openid messages:read' }, read],
    [{ scp: ['messages:read', 5] }, read],
    [{ scope: 'messages:write messages:read messages:read' }, ['messages:read', 'messages:write']],
    [{ scope: 'messages:read', scp: ['cluster:read'] }, ['messages:read', 'cluster:read']],
    [{ scope: 'messages:readers MESSAGES:READ messages:read,messages:write' }, []],
    [{ scope: { 'messages:read': true }, roles: read }, []],
    [
      { scope: 'messages:read:b messages:read:a/* messages:write:x' },
      ['messages:read:a/*', 'messages:read:b', 'messages:write:x'],
    ],
    // What another scope includes is left out, so that equal permissions look equal.
    [{ scope: 'messages:read:a messages:read messages:write:*' }, ['messages:read', 'messages:write']],
    [
      { scope: 'messages:read: messages:read:a* messages:read:*a messages:read:é cluster:read:a' },
      ['messages:read:a*'],
    ],
    [{}, []],
  ];
  for (const [claims, scopes] of granted) {
    assert.deepEqual(scopesIn(claims as Record<string, unknown>, own), scopes, JSON.stringify(claims));
  }
});

test('the configuration can name nested claims, claims with dots in their names, and values that grant scopes', () => {
  const config = schema.parse({
    subject: 'user.name',
    scopes: ['realm_access.roles', 'https://example.com/roles'],
    grants: {
      groups: { 'équipe a': ['messages:read'], admins: ['cluster:admin'], 'team-b': ['messages:read:team-b/*'] },
      'plan.level': { 2: ['messages:write'] },
    },
  });
  const scopes = (claims: Record<string, unknown>): readonly string[] => scopesIn(claims, config);
  assert.deepEqual(scopes({ realm_access: { roles: ['cluster:read'] } }), ['cluster:read']);
  assert.deepEqual(scopes({ 'https://example.com/roles': 'messages:read' }), ['messages:read']);
  assert.deepEqual(scopes({ groups: ['équipe a'.normalize('NFD'), 'others'] }), ['messages:read']);
  assert.deepEqual(scopes({ groups: 'former admins' }), []);
  assert.deepEqual(scopes({ groups: ['team-b'] }), ['messages:read:team-b/*']);
  assert.deepEqual(scopes({ groups: 'admins', plan: { level: 2 } }), ['messages:write', 'cluster:admin']);
  assert.deepEqual(
    scopes({ scope: 'cluster:admin', groups: ['constructor', '__proto__', null, {}, { toString: 1 }] }),
    [],
  );
  assert.equal(subjectIn({ sub: '7', user: { name: 'ada' } }, config), 'ada');
  assert.equal(subjectIn({ sub: '7' }, config), undefined);
});

test('a claim without a value, or with a number that JSON has rounded, gets no grant', () => {
  const read = ['messages:read'];
  const config = schema.parse({ grants: { org: { undefined: read, null: read, '1234567890123456800': read } } });
  for (const json of ['{}', '{"org":null}', '{"org":1234567890123456789}', '{"org":[1234567890123456789]}'])
    assert.deepEqual(scopesIn(JSON.parse(json), config), [], json);
  assert.deepEqual(scopesIn({ org: '1234567890123456800' }, config), read);
});

test('a number that JSON has rounded is not the required value, and stands for no cell', () => {
  const id = '1234567890123456800';
  const other = JSON.parse('{"org":1234567890123456789}');
  const cell = { claimValues: [id, '7'], issuers: [] };
  const cells = CellAssignment.of({ cellClaim: 'org', cells: { acme: cell } } as never);
  for (const org of [id, 7]) {
    assert.equal(unmetClaim({ org }, { org: [id, '7'] }), undefined);
    assert.equal(cells?.ofClaims({ org }, undefined), 'acme');
  }
  assert.equal(unmetClaim(other, { org: '*' }), undefined);
  assert.equal(unmetClaim(other, { org: id }), 'org');
  assert.throws(() => cells?.ofClaims(other, undefined), { code: 'UNKNOWN_CELL', message: /as a string/ });
});

test('a subject has no NUL, which separates it from an idempotency key', () => {
  assert.equal(subjectIn({ sub: 'ada\0x' }, own), undefined);
});

test('a subject is a string, normalized to NFC', () => {
  assert.equal(subjectIn({ sub: 'jose\u0301' }, own), 'jos\u00e9');
  for (const sub of ['', 5, ['ada'], null, undefined, 'x'.repeat(257)])
    assert.equal(subjectIn({ sub }, own), undefined);
});

test('only claims with scopes, and those that the configuration names, are split at spaces', () => {
  const grants = Object.fromEntries(
    ['scp', 'rights', 'teams', 'groups'].map((name) => [name, { a: [`messages:read:${name}`] }]),
  );
  const claims = { scp: 'a b', rights: 'a b', teams: 'a b', groups: 'a b' };
  assert.deepEqual(scopesIn(claims, schema.parse({ grants, scopes: ['rights'] })), [
    'messages:read:rights',
    'messages:read:scp',
  ]);
  assert.deepEqual(scopesIn(claims, schema.parse({ grants, scopes: [], spaceSeparated: ['teams'] })), [
    'messages:read:teams',
  ]);
});

test('a token whose id is not a text is rejected, because it could not be revoked', () => {
  assert.equal(tokenIdOf({}, {}), undefined);
  for (const jti of [7, null, ['a']]) assert.throws(() => tokenIdOf({ jti }, {}), { code: 'UNAUTHENTICATED' });
});
