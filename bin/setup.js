#!/usr/bin/env node
/**
 * Makes this directory ready to run: `node bin/setup.js` brings node_modules in line with package-lock.json and builds
 * the console when its sources have changed, and `--package` also builds what `npm pack` packs. It installs nothing
 * outside this directory. Plain JavaScript without dependencies, because it runs before anything is installed, on
 * whatever Node the machine has.
 */

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { buildConsole } from './setup/build-console.js';
import { root, runtime } from './setup/checkout.js';
import { fail, lastLines } from './setup/failure.js';
import { installPackages } from './setup/install-packages.js';

const isPackaging = process.argv.includes('--package');

installPackages({ isPackaging });
buildConsole();
if (isPackaging) buildPackage();

function buildPackage() {
  const result = spawnSync(runtime, [join(root, 'bin/package/build.ts')], { cwd: root, encoding: 'utf8' });
  if (result.status !== 0) fail(`the package cannot be built.\n${lastLines(result)}`, 'Correct the files named above.');
}
