import assert from 'node:assert/strict';
import test from 'node:test';
import { matchesTopic } from '../contracts/messages/topic-pattern.ts';
import { SeededRandom } from '../ports/random.ts';
import { TopicAccess, topicAccess } from './topic-access.ts';

const reader = (...scopes) => topicAccess({ subject: 'ada', scopes }, 'messages:read');

test('a scope without a topic covers every topic; a scope with a pattern covers only what it matches', () => {
  assert.ok(reader('messages:read').allows('anything'));
  assert.ok(reader('messages:read', 'messages:read:a').isUnlimited);
  const access = reader('messages:read:team-a/*', 'messages:read:lobby', 'messages:write:team-b/*');
  const topics = ['team-a/x', 'team-a/', 'lobby', 'team-a', 'lobby/1', 'team-b/x', 'lobb', 'team-ab'];
  assert.deepEqual(
    topics.filter((topic) => access.allows(topic)),
    ['team-a/x', 'team-a/', 'lobby'],
  );
  assert.ok(!reader('cluster:read', 'messages:write').allows('lobby'));
});

test('agrees with a comparison of each pattern, for random patterns and topics', () => {
  const random = new SeededRandom(1);
  const name = (maxLength) =>
    Array.from(
      { length: 1 + Math.floor(random.float() * maxLength) },
      () => 'ab/'[Math.floor(random.float() * 3)],
    ).join('');
  let allowed = 0;
  for (let round = 0; round < 2_000; round++) {
    const patterns = Array.from({ length: 4 }, () => name(3) + (random.float() < 0.5 ? '*' : ''));
    const access = new TopicAccess(patterns);
    const topic = name(5);
    const expected = patterns.some((pattern) => matchesTopic(pattern, topic));
    assert.equal(access.allows(topic), expected, `${patterns.join(' ')} for ${topic}`);
    if (expected) allowed++;
  }
  assert.ok(allowed > 200 && allowed < 1_800);
});

test('the key is equal exactly for equal permissions', () => {
  const key = (...patterns) => new TopicAccess(patterns).key;
  assert.equal(key('b', 'a/*', 'a/x'), key('a/*', 'b', 'b'));
  const different = [key(), key('*'), key('a'), key('a*'), key('a', 'b'), key('a/b')];
  assert.equal(new Set(different).size, different.length);
});

test('overlaps and within agree with a comparison of each topic, for all pairs of short patterns', () => {
  const names = ['a', 'b', 'aa', 'ab'];
  const patterns = ['*', ...names, ...names.map((name) => `${name}*`)];
  const topics = ['c', ...names, ...names.map((name) => `${name}c`)];
  const matching = (some) => topics.filter((topic) => some.some((pattern) => matchesTopic(pattern, topic)));
  for (const granted of [[], ...patterns.flatMap((first) => patterns.map((second) => [first, second]))]) {
    const access = new TopicAccess(granted);
    assert.equal(access.isUnlimited, granted.includes('*'));
    assert.equal(access.key === '', granted.includes('*'));
    for (const wanted of patterns) {
      const common = matching([wanted]).filter((topic) => matching(granted).includes(topic));
      assert.deepEqual(matching(access.within([wanted]).patterns), common, `${granted} within ${wanted}`);
      assert.equal(access.overlaps(wanted), common.length > 0, `${granted} overlaps ${wanted}`);
    }
  }
});
