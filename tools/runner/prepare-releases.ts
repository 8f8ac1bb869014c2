import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { releasedCheckout, releases } from '../../test/fixtures/released-checkout.ts';
import { root } from './test-files.ts';

/**
 * Installs the earlier releases that the test files need, and builds their bundles. Several files would otherwise do
 * that at the same time, and starve the others. A file needs a release if it passes that as the first argument of a
 * call, as in `releasedCheckout('0.3.0')`.
 */
export function prepareReleases(files: readonly string[]): void {
  const sources = files.map((file) => readFileSync(join(root, file), 'utf8'));
  for (const release of releases) {
    if (!sources.some((source) => source.includes(`('${release}'`))) continue;
    console.log(`Preparing release ${release}`);
    try {
      // The first command of a checkout builds its bundles.
      execFileSync(process.execPath, [join(releasedCheckout(release), 'bin/grapevine.js'), '--version']);
    } catch (error) {
      // The tests that need the release fail by themselves, and the others can still run.
      console.log(String(error));
    }
  }
}
