/** The examples of docs/how-to/testing.md, each with the file name and the command that the page gives for it. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../../../tools/runner/test-files.ts';
import { codeBlocks } from '../../../fixtures/code-blocks.ts';

const page = 'docs/how-to/testing.md';

/** Only the long test of the package installs these runners. */
export const testRunners = ['vitest@5.1.2', 'jest@30.5.2'];

export function testingExamples(): { file: string; command: string; code: string }[] {
  const instructions = readFileSync(join(root, page), 'utf8').matchAll(/ave this as `(.*?)`, and run `(.*?)`/g);
  const codes = codeBlocks(page, 'js');
  return [...instructions].map(([, file = '', command = ''], i) => ({ file, command, code: codes[i] ?? '' }));
}
