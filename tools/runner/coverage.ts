import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { root } from './test-files.ts';

const report = 'test/output/lcov.info';
const notProduct = ['**/*.test.ts', '**/*.fixture.ts', '**/generated/**'];

/**
 * Runs test files in Node's own runner, which prints the lines of the product that they never reach. Returns whether
 * they passed.
 */
export function runWithCoverage(files: readonly string[]): boolean {
  mkdirSync(join(root, 'test/output'), { recursive: true });
  const flags = [
    '--test',
    `--test-concurrency=${availableParallelism()}`,
    '--experimental-test-coverage',
    '--test-coverage-include=*/src/**',
    ...notProduct.map((pattern) => `--test-coverage-exclude=${pattern}`),
    ...['--test-reporter=spec', '--test-reporter-destination=stdout'],
    ...['--test-reporter=lcov', `--test-reporter-destination=${report}`],
  ];
  // Code from the compile cache has no counters for its branches.
  const env = { ...process.env, NODE_DISABLE_COMPILE_CACHE: '1' };
  const { status } = spawnSync(process.execPath, [...flags, ...files], { cwd: root, env, stdio: 'inherit' });
  console.log(`Editors and genhtml can show ${report}.`);
  return status === 0;
}
