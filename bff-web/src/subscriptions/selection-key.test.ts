import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse, validateSubscriptionArgs } from 'graphql';
import { schema } from '../schema/schema.ts';
import { selectionKey } from './selection-key.ts';

function keyOf(query: string): string | undefined {
  const args = validateSubscriptionArgs({ schema, document: parse(query) });
  assert.ok('schema' in args);
  return selectionKey(args);
}

const selecting = (fields: string): string => `subscription { messageAdded(topic: "a") { message { ${fields} } } }`;

test('the name of an operation and the arguments that choose its events do not count', () => {
  const other = 'subscription Other { messageAdded(topic: "b", since: "x") { message { id } } }';
  assert.equal(keyOf(other), keyOf(selecting('id')) ?? assert.fail());
});

test('fields, aliases, their order and fragments count', () => {
  const queries = [
    ...['id', 'id: body', 'id body', 'body id'].map(selecting),
    ...['id', 'body'].map((field) => `${selecting('...F')} fragment F on Message { ${field} }`),
    'subscription { event: messageAdded(topic: "a") { message { id } } }',
  ];
  assert.equal(new Set(queries.map(keyOf)).size, queries.length);
});

test('results with a field that is read for the caller are not shared', () => {
  assert.equal(keyOf(selecting('inclusionProof { __typename }')), undefined);
});
