/** The places where a visitor first meets Grapevine say the same. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { buildProgram } from '../../cli/src/program.ts';
import manifest from '../../package.json' with { type: 'json' };
import { root } from '../runner/test-files.ts';

const readme = readFileSync(join(root, 'README.md'), 'utf8');
const landingPage = readFileSync(join(root, 'site/home.md'), 'utf8');

test('the README, --help and the site describe Grapevine with the sentence of package.json', () => {
  const silent = { write: () => undefined };
  const program = buildProgram({ root, host: process, stdout: silent, stderr: silent }, () => {});
  assert.equal(program.description(), manifest.description);
  assert.equal(readme.split('\n\n')[1], manifest.description);
  assert.equal(/^ {2}tagline: (.*)$/m.exec(landingPage)?.[1], manifest.description);
});

test('the code on the landing page is that of the README', () => {
  const blocks = landingPage.match(/^```.*?^```$/gms);
  assert.ok(blocks.length > 0);
  for (const block of blocks) assert.ok(readme.includes(block), `README.md lacks:\n${block}`);
});
