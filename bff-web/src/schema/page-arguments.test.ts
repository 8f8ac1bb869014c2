import assert from 'node:assert/strict';
import { test } from 'node:test';
import { execute } from '@grapevine/bff-core/graphql/execution/execute.ts';
import { parse } from 'graphql';
import { schema } from './schema.ts';

/** Requests pages of single topics and of a list. Returns the errors, and how often the filter's header was read. */
async function readPages(value) {
  let reads = 0;
  const headers = {
    get kind() {
      reads++;
      return value;
    },
  };
  const singles = Array.from({ length: 20 }, (_, i) => `t${i}: topic(name: "a") { ...Page }`).join(' ');
  const items = Array.from({ length: 10 }, (_, i) => ({ name: `topic-${i}` }));
  const cluster = { find: async () => items[0], call: async () => ({ items }), messages: async () => ({ items: [] }) };
  const caller = { identity: { scopes: ['messages:read'] } };
  const contextValue = { cluster, caller, reportToken() {}, reportPage() {} };
  const document = parse(`
    query ($headers: JSON) { ${singles} topics { a: edges { ...Edge } b: edges { ...Edge } } }
    fragment Edge on TopicEdge { a: node { ...Page } b: node { ...Page } }
    fragment Page on Topic { messages(filter: { headers: $headers }) { __typename } }`);
  const { errors = [] } = await execute({ schema, document, contextValue, variableValues: { headers } });
  return { codes: [...new Set(errors.map(({ originalError }) => originalError.code))], reads };
}

test('the arguments of a page are decoded once, however many topics and fragments repeat the page', async () => {
  const [valid, invalid] = [await readPages('text'), await readPages(1)];
  assert.deepEqual([valid.codes, invalid.codes], [[], ['INVALID_ARGUMENT']]);
  assert.ok(Math.max(valid.reads, invalid.reads) < 10, `${valid.reads} and ${invalid.reads} reads`);
});
