import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseSelection, selects, syncQueryOf } from './selection.ts';

const message = { topic: 'rooms/1', key: 'k', author: 'ada', headers: { region: 'eu', empty: '' } };

test('a name selects one topic, and a pattern all that start with its prefix, except those of the nodes', () => {
  const isSelected = (topics, topic) => selects(parseSelection(topics), { ...message, topic });
  for (const topics of [['rooms/1'], ['rooms/*'], ['rooms/1*'], ['*'], ['halls', 'r*']]) {
    assert.ok(isSelected(topics, 'rooms/1'), String(topics));
  }
  for (const topics of [['rooms/'], ['rooms'], ['rooms/1/*'], ['rooms/10', 'Rooms/*']]) {
    assert.ok(!isSelected(topics, 'rooms/1'), String(topics));
  }
  for (const topic of ['*', '.*', '.grapevine/*', '.grapevine/queues'])
    assert.ok(!isSelected([topic], '.grapevine/queues'));
});

test('a message passes a filter if it has all of its values', () => {
  const passes = (filter) => selects(parseSelection(['*'], filter), message);
  const { key, author, headers } = message;
  for (const filter of [{}, { key }, { author }, { headers: { empty: '' } }, { key, author, headers }]) {
    assert.ok(passes(filter), JSON.stringify(filter));
  }
  const others = [{ key: 'K' }, { key, author: 'bob' }, { headers: { ...headers, missing: '' } }];
  for (const filter of [...others, { headers: { constructor: '' } }])
    assert.ok(!passes(filter), JSON.stringify(filter));
});

test('invalid and excessive selections are refused', () => {
  for (const topic of ['', 'a*b', '**', 'a b', `${'a'.repeat(200)}*`]) {
    assert.throws(() => parseSelection([topic]), { code: 'INVALID_TOPIC' }, topic);
  }
  const numbered = (length, prefix) => Array.from({ length }, (_, i) => prefix + i);
  for (const topics of [[], numbered(101, 't'), numbered(20, 't'.repeat(100))]) {
    assert.throws(() => parseSelection(topics), { code: 'INVALID_ARGUMENT' });
  }
  const headers = [{ Upper: 'x' }, { a: 1 }, ['x'], { a: 'x'.repeat(1_020) }, JSON.parse('{"__proto__":"x"}')];
  for (const filter of [null, { topic: 'a' }, { key: '' }, ...headers.map((headers) => ({ headers }))]) {
    assert.throws(() => parseSelection(['a'], filter), { code: 'INVALID_ARGUMENT' }, JSON.stringify(filter));
  }
});

test('a query has no parameters for all topics or for an empty filter', () => {
  assert.deepEqual(syncQueryOf(parseSelection(['a', 'b'], { headers: {} })), { topics: ['a', 'b'], filter: undefined });
  assert.deepEqual(syncQueryOf(parseSelection(['a', '*'])), { topics: [], filter: undefined });
});
