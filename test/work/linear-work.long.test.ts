/** The work for an input grows no faster than the input, whether it is accepted or refused. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { countSteps } from '../fixtures/count-steps.ts';
import { graphqlDocuments } from './graphql-documents.ts';
import { jsonBodies } from './json-bodies.ts';
import { protobufMessages } from './protobuf-messages.ts';
import { publishes } from './publishes.ts';
import { readParameters } from './read-parameters.ts';

const kinds = { graphqlDocuments, jsonBodies, protobufMessages, publishes, readParameters };

/** How many times the steps ten times the input takes. */
async function growthOf({ size, prepare }) {
  // The first run fills what is computed only once.
  await prepare(Math.ceil(size / 10) + 1)();
  const fixed = await countSteps(prepare(1));
  const small = await countSteps(prepare(Math.ceil(size / 10)));
  const large = await countSteps(prepare(size));
  assert.ok(small > 0, 'no step was counted');
  // The steps that any input takes would hide some of the growth. A part of them stays, as a floor for tiny counts.
  return (large - 0.8 * fixed) / Math.max(small - 0.8 * fixed, 0.2 * fixed);
}

for (const [kind, inputs] of Object.entries(kinds)) {
  for (const input of inputs) {
    test(`${kind}: ten times the input takes at most twenty times the steps: ${input.what}`, async () => {
      const growth = await growthOf(input);
      assert.ok(growth <= 20, `it took ${growth.toFixed(1)} times the steps`);
    });
  }
}

test('quadratic work is noticed', async () => {
  const prepare = (size) => () => Array.from({ length: size }, () => Array.from({ length: size }, () => 0));
  assert.ok((await growthOf({ size: 500, prepare })) > 80);
});
