/** Every kind of caller asks for everything, in every way, and gets what the model says. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Audit } from '@grapevine/client/audit.ts';
import { Grapevine } from '@grapevine/client/connect.ts';
import { JobHandle } from '@grapevine/client/queues/job-handle.ts';
import { Queue } from '@grapevine/client/queues/queue.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { buildProgram } from '../../../cli/src/program.ts';
import { callerKinds, scopesOf } from './callers.ts';
import { forEachOf, Matrix } from './matrix.ts';
import { Rights } from './rights.ts';
import { internalOperations, rows } from './rows/all-rows.ts';

/** Methods that call no server, or only through other methods. */
const localMethods =
  /^(constructor|session|watch\w+|reconnect|renewToken|close|audit|queue|expirations|queue\.job|job\.updates)$/;

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let matrix: Matrix;
before(async () => {
  matrix = await Matrix.start(resources);
});

const entriesOf = (api) => matrix.ways.filter((way) => way.api === api).flatMap((way) => [...way.entries.keys()]);
const distinct = (names) => [...new Set(names)].sort();

test('every operation of the nodes, and every entry of every API, is in a row', () => {
  const inRows = rows.flatMap((row) => row.operations);
  assert.deepEqual(distinct([...inRows, ...Object.keys(internalOperations)]), distinct(Object.keys(operations)));
  for (const api of distinct(matrix.ways.map((way) => way.api))) {
    assert.deepEqual(distinct(rows.flatMap((row) => row.entries[api]?.split(', ') ?? [])), distinct(entriesOf(api)));
  }
});

test('the ways have every method of the library, and every command that takes a token', () => {
  const classes = { '': Grapevine, 'audit.': Audit, 'queue.': Queue, 'job.': JobHandle };
  const methods = Object.entries(classes).flatMap(([prefix, { prototype }]) =>
    Object.getOwnPropertyNames(prototype).map((name) => (name === 'constructor' ? name : prefix + name)),
  );
  assert.deepEqual(distinct(methods.filter((name) => !localMethods.test(name))), distinct(entriesOf('library')));

  const output = { colour: false, write: () => {} };
  const namesIn = ({ commands }, prefix = '') =>
    commands.flatMap((command) => [
      ...(command.options.some(({ long }) => long === '--token') ? [prefix + command.name()] : []),
      ...namesIn(command, `${command.name()} `),
    ]);
  const program = buildProgram({ root: '.', host: process, stdout: output, stderr: output }, () => {});
  assert.deepEqual(distinct(namesIn(program)), distinct(entriesOf('command').map((name) => name.split(' --')[0])));
});

/** Returns the outcome of a call, in the model's words if it has some for it. */
async function outcomeOf(column, kind, scene) {
  using calls = new DisposableStack();
  const { code, text } = await matrix.call(calls, column, kind, scene);
  const isShown = scene.shows !== undefined && text.includes(scene.shows);
  if (code !== 'ok') return isShown ? `${code}, but shown` : code.replace('NOT_FOUND', 'hidden');
  if (scene.shows !== undefined && !isShown) return 'hidden';
  return (await scene.isDone?.()) === false ? 'unchanged' : 'allowed';
}

for (const row of rows) {
  test(row.name, async (context) => {
    // All calls that must have no effect share one scene.
    const shared = await matrix.scene(row);
    const cells = matrix.columnsOf(row).flatMap((column) => callerKinds.map((kind) => ({ column, kind })));
    const disagreements = await forEachOf(cells, row.width ?? 4, async ({ column, kind }) => {
      const expected = row.expected(new Rights(scopesOf(kind, shared.name)), shared.name);
      const scene = expected === 'allowed' && shared.isDone !== undefined ? await matrix.scene(row) : shared;
      const found = await outcomeOf(column, kind, scene);
      return found === expected ? [] : [`${column.name}, ${kind}: expected ${expected}, found ${found}`];
    });
    context.diagnostic(`${cells.length} cells`);
    assert.deepEqual(disagreements, []);
    assert.notEqual(await shared.isDone?.(), true, 'a call that was refused has had an effect');
  });
}
