import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'graphql';
import { withEventTokens, withPageField } from './position-fields.ts';

const page = parse('query ($filter: MessageFilter) { messages(topic: "a", filter: $filter) { edges { cursor } } }');
const added = parse('subscription ($filter: F) { messageAdded(topic: "a", filter: $filter) { message { id } } }');

function continues(ofPage, ofSubscription) {
  const [{ selections }] = withPageField({ query: page, variables: { filter: ofPage } }, 'consistencyToken').pages;
  return selections.messageAdded === withEventTokens({ query: added, variables: { filter: ofSubscription } }).selection;
}

test('a subscription continues a page with the same filter, however that is written', () => {
  assert.ok(continues({ key: 'k', author: 'ada' }, { author: 'ada', key: 'k' }));
  assert.ok(continues({ headers: { a: '1', b: '2' } }, { headers: { b: '2', a: '1' } }));
  assert.ok(continues({ key: null, from: null, headers: {} }, undefined));
  assert.ok(!continues({ key: 'ada' }, { author: 'ada' }));
  assert.ok(!continues({ headers: { a: '1' } }, { headers: { a: '2' } }));
  assert.ok(!continues({ from: new Date(0) }, undefined));
});
