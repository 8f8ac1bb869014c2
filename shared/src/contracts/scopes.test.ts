import assert from 'node:assert/strict';
import test from 'node:test';
import fc from '@grapevine/test/fixtures/fast-check.ts';
import { topicAccess } from '../identity/topic-access.ts';
import { topicName } from '../log/topic-syntax.ts';
import { distinctScopes, includesScope, isGrantedScope, scopes, topicScopes } from './scopes.ts';

/** Any name, and more often one of a few parts, among them the separator and the words of scopes. */
const names = fc.oneof(fc.stringMatching(topicName, { size: 'max' }), {
  arbitrary: fc.string({ unit: fc.constantFrom(':', 'a', 'read', '/'), minLength: 1, maxLength: 3 }),
  weight: 4,
});
const patterns = fc.oneof(
  names,
  names.map((name) => `${name.slice(0, -1)}*`),
  names.map((name) => `${name.slice(0, 198)}:*`),
);
const grants = fc.record({ scope: fc.constantFrom(...topicScopes.slice(0, 2)), pattern: patterns });
const textOf = ({ scope, pattern }) => `${scope}:${pattern}`;
const selects = (pattern, topic) =>
  pattern.endsWith('*') ? topic.startsWith(pattern.slice(0, -1)) : topic === pattern;

/** Topics at the edges of a pattern. */
function topicsNear({ pattern }) {
  const start = pattern.replace('*', '');
  return [start, start.slice(0, -1), `${start}a`, `${start}:a`].filter((topic) => topicName.test(topic));
}

test('the scopes of a credential allow exactly the topics that its patterns select', async () => {
  const property = fc.property(fc.array(grants, { minLength: 1, maxLength: 4 }), (granted) => {
    const identity = { scopes: distinctScopes(granted.map(textOf)) };
    assert.ok(identity.scopes.every(isGrantedScope));
    for (const scope of topicScopes) {
      for (const topic of granted.flatMap(topicsNear)) {
        const expected = granted.some((one) => one.scope === scope && selects(one.pattern, topic));
        assert.equal(topicAccess(identity, scope).allows(topic), expected, `${scope} for ${topic}`);
      }
    }
  });
  await fc.assert(property, { numRuns: 500 });
});

test('one scope includes another if it allows all of its topics', async () => {
  const property = fc.property(grants, grants, (wide, narrow) => {
    const start = narrow.pattern.replace('*', '');
    const topics = narrow.pattern.endsWith('*') ? [start, `${start}x`, `${start}y`] : [start];
    const expected = wide.scope === narrow.scope && topics.every((topic) => selects(wide.pattern, topic));
    assert.equal(includesScope(distinctScopes([textOf(wide)]), distinctScopes([textOf(narrow)])[0]), expected);
  });
  await fc.assert(property, { numRuns: 2_000 });
  assert.ok(!includesScope(['messages:read:acme'], 'messages:read:acme:orders'));
});

test('equal permissions have equal lists', () => {
  const granted = ['messages:post:b', 'messages:read:a', 'cluster:read', 'messages:read:*', 'messages:post:a:*'];
  const expected = ['messages:read', 'cluster:read', 'messages:post:a:*', 'messages:post:b'];
  assert.deepEqual(distinctScopes(granted), expected);
  assert.deepEqual(distinctScopes([...granted.toReversed(), ...granted]), expected);
});

test('only a known name is a scope, with a valid pattern if it concerns topics', () => {
  assert.ok(scopes.every(isGrantedScope));
  const others = ['', 'messages', 'messages:', 'messages:read:', 'messages:readx', 'messages:*', 'cluster:read:*'];
  for (const text of [...others, 'messages:read:a b', 'messages:read:*a', 'messages:read:a\n', ' messages:read']) {
    assert.ok(!isGrantedScope(text), text);
  }
});
