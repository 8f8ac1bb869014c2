import assert from 'node:assert/strict';
import { type CallerKind, callerKinds, scopesOf } from './callers.ts';
import { type Column, forEachOf, type Matrix, type NamedScene } from './matrix.ts';
import { Rights } from './rights.ts';
import type { Row } from './row.ts';

/** Calls a row in all its columns, as each kind of caller. Throws if any disagree with the model. Returns its size. */
export async function checkPermissions(matrix: Matrix, row: Row): Promise<string> {
  // All calls that must have no effect share one scene.
  const shared = await matrix.scene(row);
  const cells = matrix.columnsOf(row).flatMap((column) => callerKinds.map((kind) => ({ column, kind })));
  // Reads of pages come twice, so that every kind of caller also meets the caches that the others have filled.
  if (row.charges?.includes('read') && row.operations.some((name) => name === 'readPage' || name === 'readState')) {
    cells.push(...cells.filter(({ column }) => column.way.api !== 'command'));
  }
  const disagreements = await forEachOf(cells, row.width ?? 4, async ({ column, kind }) => {
    const expected = row.expected(new Rights(scopesOf(kind, shared.name)), shared.name);
    const scene = expected === 'allowed' && shared.isDone !== undefined ? await matrix.scene(row) : shared;
    const found = await outcomeOf(matrix, column, kind, scene);
    return found === expected ? [] : [`${column.name}, ${kind}: expected ${expected}, found ${found}`];
  });
  assert.deepEqual(disagreements, []);
  assert.notEqual(await shared.isDone?.(), true, 'a call that was refused has had an effect');
  return `${cells.length} cells`;
}

/** Returns the outcome of a call, in the model's words if it has some for it. */
async function outcomeOf(matrix: Matrix, column: Column, kind: CallerKind, scene: NamedScene): Promise<string> {
  using calls = new DisposableStack();
  const { code, text } = await matrix.call(calls, column, kind, scene);
  const isShown = scene.shows !== undefined && text.includes(scene.shows);
  if (code !== 'ok') return isShown ? `${code}, but shown` : code.replace('NOT_FOUND', 'hidden');
  if (scene.shows !== undefined && !isShown) return 'hidden';
  return (await scene.isDone?.()) === false ? 'unchanged' : 'allowed';
}
