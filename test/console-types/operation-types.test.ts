import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { documents } from '../../bff-web/console/src/api/documents.ts';
import { root } from '../../tools/runner/test-files.ts';
import { operationTypes, operationTypesPath } from './operation-types.ts';

test('the types of the console are those of its documents and the schema', async () => {
  const written = readFileSync(join(root, operationTypesPath), 'utf8');
  const isCurrent = written === (await operationTypes(documents));
  assert.ok(isCurrent, `${operationTypesPath} is out of date; run: node test/console-types/main.ts`);
});

test('a document that does not match the schema gets no types', async () => {
  await assert.rejects(operationTypes({ colour: '{ cluster { colour } }' }), /colour does not match the schema/);
});
