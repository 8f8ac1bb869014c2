import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'graphql';
import { withPageTokens } from './position-fields.ts';
import { ReadPages } from './read-pages.ts';

const query = parse(
  'query ($size: Int, $after: String) { messages(topic: "a", first: $size, after: $after) { edges { cursor } } }',
);

test('a preview that is read with the document of a list does not move its subscriptions', () => {
  const pages = new ReadPages();
  const [{ selection }] = withPageTokens({ query, variables: {} }).pages;
  let restarts = 0;
  pages.onReplaced(() => restarts++);
  const read = (consistencyToken, variables) => {
    const subscribe = (observer) => observer.next({ data: { messages: { consistencyToken } } });
    pages.read({ query, variables }, () => ({ subscribe }), { next() {} });
    return [pages.shown(selection).token, restarts];
  };
  assert.deepEqual(read('list', { size: 50 }), ['list', 0]);
  assert.deepEqual(read('preview', { size: 1 }), ['list', 0]);
  assert.deepEqual(read('continued', { size: 10, after: 'cursor' }), ['continued', 0]);
  assert.deepEqual(read('refetched', { size: 50 }), ['refetched', 1]);
});
