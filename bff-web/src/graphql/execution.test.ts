/** Compares our executor with that of graphql-js, on this API's schema with resolvers that often fail. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { crc32 } from 'node:zlib';
import { execute } from '@grapevine/bff-core/graphql/execution/execute.ts';
import fc from '@grapevine/test/fixtures/fast-check.ts';
import { arbitraryRequest } from '@grapevine/test/fuzz/graphql/arbitrary-documents.ts';
import * as graphql from 'graphql';
import { schema as realSchema } from '../schema/schema.ts';

const scalars = { Int: 1, Float: 1.5, Boolean: true };

/** The value depends only on its place, so both executors get the same one. */
function valueAt(place, declared, waits) {
  const type = graphql.getNullableType(declared);
  const chance = crc32(place);
  if (chance % 31 === 0) return null;
  if (chance % 37 === 0) return new Error(`returned at ${place}`);
  if (waits && chance % 41 === 0) return nextTurn().then(() => Promise.reject(new Error(`rejected at ${place}`)));
  // A late list has no promises, because graphql-js leaves their rejections unhandled once it has its result.
  if (waits && chance % 4 === 0) return nextTurn().then(() => valueAt(`${place} later`, type, false));
  if (graphql.isListType(type)) return [0, 1, 2].map((i) => valueAt(`${place}/${i}`, type.ofType, waits));
  // For a scalar, an object is a wrong value.
  if (!graphql.isLeafType(type) || chance % 43 === 0) return { place };
  return graphql.isEnumType(type) ? type.getValues()[0].value : (scalars[type.name] ?? place);
}

const schema = graphql.buildSchema(graphql.printSchema(realSchema));
for (const type of Object.values(schema.getTypeMap()).filter((one) => !graphql.isIntrospectionType(one))) {
  if (graphql.isAbstractType(type)) {
    type.resolveType = ({ place }, { waits }) => {
      const { name } = schema.getPossibleTypes(type)[crc32(place) % 2];
      return waits ? nextTurn(name) : name;
    };
  }
  for (const field of graphql.isObjectType(type) ? Object.values(type.getFields()) : []) {
    field.resolve = (source, args, { waits, mutations }) => {
      const place = `${source.place}/${field.name}${JSON.stringify(args)}`;
      if (type === schema.getMutationType()) mutations.push(place);
      if (crc32(place) % 47 === 0) throw waits ? new Error(`thrown at ${place}`) : 'not an error';
      return valueAt(place, field.type, waits);
    };
  }
}

/** Returns whether the result has errors. */
async function compare(document, variableValues, place) {
  const outcomeOf = async (executor, waits) => {
    const contextValue = { waits, mutations: [] };
    const result = await executor({ schema, document, variableValues, contextValue, rootValue: { place } });
    return JSON.stringify({ ...result, mutations: contextValue.mutations });
  };
  let expected = '';
  for (const waits of [false, true]) {
    expected = await outcomeOf(graphql.execute, waits);
    assert.equal(await outcomeOf(execute, waits), expected);
  }
  return expected.startsWith('{"errors"');
}

test('generated documents get the data and errors of graphql-js', async () => {
  const haveErrors = [];
  for (const { query, variables } of await fc.sample(arbitraryRequest(schema, {}), { seed: 1, numRuns: 300 })) {
    const document = graphql.parse(query);
    if (graphql.validate(schema, document).length > 0) continue;
    for (const place of ['a', 'b', 'c']) haveErrors.push(await compare(document, variables, place + haveErrors.length));
  }
  assert.ok(haveErrors.filter((has) => has).length > 100);
  assert.ok(haveErrors.filter((has) => !has).length > 100);
});

test('so do introspection, odd aliases, merged fields and conditions from variables', async () => {
  await compare(graphql.parse(graphql.getIntrospectionQuery()), {}, '');
  const document = graphql.parse(`
    query ($on: Boolean = true) {
      __proto__: node(id: "a") { ...Parts @skip(if: $on) ...Parts ... on Topic @include(if: $on) { then: name } }
      topics { edges { cursor node { ...Parts } } edges { node { __proto__: count toJSON: name } } }
    }
    fragment Parts on Node { id __typename ... on Message { constructor: body } }`);
  assert.deepEqual(graphql.validate(schema, document), []);
  for (let place = 0; place < 30; place++) {
    for (const on of [true, false, null, undefined, 'wrong']) await compare(document, { on }, place);
  }
});
