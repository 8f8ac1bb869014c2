import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { isObjectType, parse, print, printSchema, validate } from 'graphql';
import { examples } from '../http/graphiql.ts';
import { schema } from './schema.ts';

test('the schema is equal to schema.graphql, on which clients depend', () => {
  const committed = readFileSync(new URL('../../schema.graphql', import.meta.url), 'utf8');
  // Both sides are printed again, because the file is formatted differently.
  const layout = (text: string): string => print(parse(text));
  assert.equal(layout(printSchema(schema)), layout(committed));
});

test('every root field has a scope', () => {
  for (const type of [schema.getQueryType(), schema.getMutationType(), schema.getSubscriptionType()]) {
    assert.ok(isObjectType(type));
    for (const [name, field] of Object.entries(type.getFields())) {
      for (const scope of [field.extensions['scope']].flat()) assert.ok(scopes.includes(scope), name);
    }
  }
});

test('root fields with cached responses require messages:read, the only scope in the keys of the cache', () => {
  const cached = Object.values(schema.getQueryType().getFields()).filter(
    ({ extensions }) => extensions.standsWithTopics,
  );
  assert.deepEqual(new Set(cached.flatMap(({ extensions }) => extensions.scope)), new Set(['messages:read']));
});

test('the examples in GraphiQL match the schema', () => {
  assert.deepEqual(validate(schema, parse(examples)), []);
});
