import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { joinChunks } from '../../../../docs/examples/chat/page/assistant/join-chunks.ts';
import { root } from '../../../../tools/runner/test-files.ts';
import { codeBlocks } from '../../../fixtures/code-blocks.ts';
import fc from '../../../fixtures/fast-check.ts';

test('the recipe shows the code of the example', () => {
  const unindented = (text) => text.replace(/^ +/gm, '');
  const files = globSync(join(root, 'docs/examples/chat/*/assistant/*.ts'));
  const example = unindented(files.map((file) => readFileSync(file, 'utf8')).join(''));
  const blocks = codeBlocks('docs/how-to/job-recipes.md#streamed-answers', 'ts');
  assert.equal(blocks.length, 5);
  for (const block of blocks) assert.ok(example.includes(unindented(block)), block);
});

test('whichever chunks have arrived, in any order, the text is the start of the latest run', async () => {
  const runs = { 9: 'abc', 10: 'ABCDEFGHIJKL' };
  const chunks = Object.entries(runs).flatMap(([run, all]) =>
    Array.from(all, (text, number) => [`${run}/${number}`, { body: { text } }]),
  );
  await fc.assert(
    fc.property(fc.shuffledSubarray(chunks), (arrived) => {
      const letters = arrived.map(([, { body }]) => body.text).join('');
      const [start] = runs[/[A-Z]/.test(letters) ? 10 : 9].match(`^[${letters}]*`);
      assert.equal(joinChunks(new Map(arrived)), start);
    }),
  );
});
