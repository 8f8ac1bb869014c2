import assert from 'node:assert/strict';
import { test } from 'node:test';
import { execute } from '@grapevine/bff-core/graphql/execution/execute.ts';
import { parse } from 'graphql';
import { schema } from './schema.ts';

/** Requests four pages of each of 10 topics. Returns the result, and how often a header of the filter was read. */
async function readPages(value) {
  let reads = 0;
  const headers = {
    get kind() {
      reads++;
      return value;
    },
  };
  const items = Array.from({ length: 10 }, (_, i) => ({ name: `topic-${i}` }));
  const cluster = { call: async () => ({ items }), messages: async () => ({ items: [] }) };
  const caller = { identity: { scopes: ['messages:read'] } };
  const contextValue = { cluster, caller, reportToken() {}, reportPage() {} };
  const document = parse(`
    query ($headers: JSON) { topics { a: edges { ...Edge } b: edges { ...Edge } } }
    fragment Edge on TopicEdge { a: node { ...Page } b: node { ...Page } }
    fragment Page on Topic { messages(filter: { headers: $headers }) { __typename } }`);
  const { errors = [] } = await execute({ schema, document, contextValue, variableValues: { headers } });
  return { codes: errors.map(({ originalError }) => originalError.code), reads };
}

test('the arguments of a page are decoded once, however many topics and fragments repeat the page', async () => {
  const [valid, invalid] = [await readPages('text'), await readPages(1)];
  assert.deepEqual([valid.codes, invalid.codes], [[], ['INVALID_ARGUMENT']]);
  assert.ok(Math.max(valid.reads, invalid.reads) < 10, `${valid.reads} and ${invalid.reads} reads`);
});
