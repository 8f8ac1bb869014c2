import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type ExecutionArgs, parse } from 'graphql';
import { schema } from '../schema/schema.ts';
import { useCompiledQueries } from './compiled-queries.ts';

/** Returns a function that executes an operation repeatedly, and tells whether that has generated code. */
function compilerIn(t: TestContext): (args: Omit<ExecutionArgs, 'schema'>, times?: number) => Promise<boolean> {
  const { mock } = t.mock.method(globalThis, 'Function');
  let execute: (args: ExecutionArgs) => unknown = () => assert.fail();
  const setExecuteFn = (given: typeof execute): void => {
    execute = given;
  };
  useCompiledQueries().onExecute?.({ setExecuteFn } as never);
  return async (args, times = 3) => {
    mock.resetCalls();
    for (let i = 0; i < times; i++) await execute({ schema, ...args });
    return mock.callCount() > 0;
  };
}

test('an operation whose fragments expand without fields is not compiled', async (t) => {
  const compiles = compilerIn(t);
  const chain = Array.from({ length: 5 }, (_, i) => `fragment F${i} on __Type { ...F${i + 1} ...F${i + 1} }`).join(' ');
  const endingIn = (last: string) =>
    parse(`{ __type(name: "Topic") { ...F0 } } ${chain} fragment F5 on __Type ${last}`);
  assert.equal(await compiles({ document: endingIn('{ name }') }), true);
  assert.equal(await compiles({ document: endingIn('{}') }), false);
});

test('an operation whose code would be large is not compiled', async (t) => {
  const compiles = compilerIn(t);
  const long = 'a'.repeat(1_000);
  const names = Array.from({ length: 100 }, (_, i) => `$v${i}`);
  const documents = [
    parse(`{ ${long}: __typename }`),
    parse(`query ($${long}: String!) { __type(name: $${long}) { name } }`),
    parse(`mutation (${names.map((name) => `${name}: PublishInput!`)}) { publishBatch(input: [${names}]) { heldBy } }`),
    // Long documents are parsed in this way.
    parse('{ __typename }', { noLocation: true }),
  ];
  for (const [i, document] of documents.entries()) assert.equal(await compiles({ document }), false, `document ${i}`);
});

test('the code of only some operations is kept, and a frequent one gets its code back', async (t) => {
  const compiles = compilerIn(t);
  const names = Array.from({ length: 201 }, (_, i) => `Q${i}`);
  const document = parse(names.map((name) => `query ${name} { __typename }`).join(' '));
  for (const operationName of names) assert.equal(await compiles({ document, operationName }), true);
  assert.equal(await compiles({ document, operationName: 'Q200' }, 30), false);
  assert.equal(await compiles({ document, operationName: 'Q0' }), false);
  assert.equal(await compiles({ document, operationName: 'Q0' }, 30), true);
});
