import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';

const directory = resolve(import.meta.dirname, '..');
const programs = resolve(directory, '../node_modules/.bin');

/** Runs buf in the directory of the service. */
function buf(args, input?) {
  const path = `${programs}${delimiter}${process.env['PATH']}`;
  return spawnSync(join(programs, 'buf'), args, { cwd: directory, input, env: { ...process.env, PATH: path } });
}

/** Returns what `schema` breaks for users of the released one. Additions break nothing. */
function breaks(schema) {
  const config = JSON.stringify({ version: 'v2', breaking: { use: ['FILE'] } });
  return String(buf(['breaking', '-#format=binpb', '--against', 'released', '--config', config], schema).stdout);
}

test('the schema follows the style guide', () => {
  assert.equal(String(buf(['lint']).stdout), '');
});

test('code written for the released schema keeps working', () => {
  const { stdout: schema, stderr } = buf(['build', '-o', '-']);
  assert.ok(schema.length > 0, String(stderr));
  assert.equal(breaks(schema), '');
  const renamed = Buffer.from(schema.toString('latin1').replaceAll('held_by', 'hold_by'), 'latin1');
  assert.match(breaks(renamed), /changed name from "held_by" to "hold_by"/);
});

test('the generated code is up to date', async () => {
  await using output = await temporaryFolder();
  const { status, stderr } = buf(['generate', '-o', output.path]);
  assert.equal(status, 0, String(stderr));
  const filesIn = (root) =>
    Object.fromEntries(
      globSync('src/generated/**/*.ts', { cwd: root }).map((file) => [file, readFileSync(join(root, file), 'utf8')]),
    );
  assert.deepEqual(filesIn(directory), filesIn(output.path), 'run `buf generate` in bff-service');
});
