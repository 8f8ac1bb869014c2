import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listOf } from './message-list.ts';

function stored(second, key, body, headers = {}) {
  return { id: `${second}`, key, body, headers, endsKey: body === '', createdAt: new Date(second * 1_000) };
}
const writtenAt = (second) => ({ 'written-at': new Date(second * 1_000).toISOString() });
const bodies = ({ messages }) => messages.map(({ body }) => body);

test('an edit keeps the place of its message, and an ended key disappears', () => {
  const versions = [stored(1, 'a', 'Helo'), stored(2, 'b', 'Oops'), stored(3, undefined, 'Hi')];
  const list = listOf([...versions, stored(4, 'a', 'Hello'), stored(5, 'b', '')], [], 0);
  assert.deepEqual(bodies(list), ['Hello', 'Hi']);
  assert.deepEqual(
    list.messages.map(({ isEdited }) => isEdited),
    [true, false],
  );
});

test('a version that arrives late does not replace a newer one', () => {
  assert.deepEqual(bodies(listOf([stored(2, 'a', 'new'), stored(1, 'a', 'old')], [], 0)), ['new']);
});

test('the edit of an older message appears only with the page of that message', () => {
  const newest = [stored(5, 'b', 'recent'), stored(6, 'a', 'edited', writtenAt(1))];
  assert.deepEqual(bodies(listOf(newest, [], 5_000)), ['recent']);
  assert.deepEqual(bodies(listOf([stored(1, 'a', 'first'), ...newest], [], 1_000)), ['edited', 'recent']);
});

test('a time of writing that is invalid or in the future is ignored', () => {
  const versions = [stored(1, 'a', 'a', writtenAt(9)), stored(2, 'b', 'b', { 'written-at': 'x' }), stored(3, 'c', 'c')];
  assert.deepEqual(bodies(listOf(versions, [], 0)), ['a', 'b', 'c']);
});

test('a waiting edit is shown in its message, a refused one beside it', () => {
  const versions = [stored(1, 'a', 'stored')];
  const edit = { key: 'a', body: 'edited', headers: writtenAt(1) };
  const fresh = { key: 'b', body: 'new', headers: {} };
  const list = listOf(versions, [edit, fresh], 0);
  assert.deepEqual([bodies(list), list.messages[0].isWaiting, list.waiting], [['edited'], true, [fresh]]);
  const refused = { ...edit, error: new Error('Too large.') };
  const afterwards = listOf(versions, [refused], 0);
  assert.deepEqual([bodies(afterwards), afterwards.waiting], [['stored'], [refused]]);
});
