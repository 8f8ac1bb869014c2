import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listOf } from './message-list.ts';

function stored(second, key, body, headers = {}) {
  return { id: `${second}`, key, body, headers, endsKey: body === '', createdAt: new Date(second * 1_000) };
}
const editOf = (second) => ({ 'edit-of': new Date(second * 1_000).toISOString() });
const list = (versions, { fromMs = -Infinity, unsent = [], previous = [] } = {}) =>
  listOf({ versions, fromMs, unsent }, previous);
const fields = (messages, name) => messages.map((message) => message[name]);

test('an edit keeps the place of its message, and an ended key disappears', () => {
  const versions = [stored(1, 'a', 'Helo'), stored(2, 'b', 'Oops'), stored(3, undefined, 'Hi')];
  const messages = list([...versions, stored(4, 'a', 'Hello'), stored(5, 'b', '')]);
  assert.deepEqual(fields(messages, 'body'), ['Hello', 'Hi']);
  assert.deepEqual(fields(messages, 'isEdited'), [true, false]);
});

test('the edit of an older message appears only with the page of that message', () => {
  const newest = [stored(5, 'b', 'recent'), stored(6, 'a', 'edited', editOf(1)), stored(7, 'c', 'same ms', editOf(5))];
  assert.deepEqual(fields(list(newest, { fromMs: 5_000 }), 'body'), ['recent']);
  const all = [stored(1, 'a', 'first'), { ...stored(5, 'c', 'first'), id: 'other' }, ...newest];
  assert.deepEqual(fields(list(all, { fromMs: 1_000 }), 'body'), ['edited', 'same ms', 'recent']);
});

test('an author cannot choose the time or the place of a message', () => {
  const claims = [editOf(1), editOf(9), { 'edit-of': 'x' }];
  const versions = [stored(2, 'honest', 'Hi'), ...claims.map((headers, i) => stored(3 + i, `k${i}`, 'Ha', headers))];
  assert.deepEqual(fields(list(versions), 'writtenAt'), fields(versions, 'createdAt'));
});

test('a write that two nodes have stored is one message, and not edited', () => {
  const headers = { 'write-id': 'w' };
  assert.deepEqual(fields(list([stored(1, 'a', 'Hi', headers), stored(2, 'a', 'Hi', headers)]), 'isEdited'), [false]);
});

test('a waiting edit is shown in its message, until it has left the outbox', () => {
  const versions = [stored(1, 'a', 'stored')];
  const previous = list(versions, { unsent: [{ key: 'a', body: 'edited', headers: editOf(1) }] });
  assert.deepEqual([previous[0].body, previous[0].isWaiting], ['edited', true]);
  assert.deepEqual(fields(list(versions, { previous }), 'body'), ['stored']);
});

test('messages that have not changed stay the same objects', () => {
  const versions = [stored(1, 'a', 'one'), stored(2, 'b', 'two')];
  const previous = list(versions);
  const next = list([...versions, stored(3, 'b', 'edited')], { previous });
  assert.deepEqual([next[0] === previous[0], next[1].body], [true, 'edited']);
});

test('a message that could not be decrypted is replaced when it has been read again with its key', () => {
  const previous = list([{ ...stored(1, 'a', undefined), error: new Error('There is no such key.') }]);
  assert.deepEqual(fields(list([stored(1, 'a', 'secret')], { previous }), 'body'), ['secret']);
});
