/**
 * `npm run install:programs` installs the programs that the long tests need; with `-- --soak` or `-- --bench`,
 * those of the soak tests or the benchmarks.
 */
import process from 'node:process';
import { parseArgs } from 'node:util';
import { Installer, InstallFailure } from './installer.ts';
import { programsFor, thisWorkplace } from './missing-programs.ts';

const { values } = parseArgs({ options: { soak: { type: 'boolean' }, bench: { type: 'boolean' } } });
const purpose = values.bench ? 'benchmarks' : values.soak ? 'soak tests' : 'long tests';
const installer = new Installer({ ...thisWorkplace, isRoot: process.getuid?.() === 0, print: console.log });
try {
  await installer.install(programsFor(purpose));
  console.log(`The ${purpose} have all their programs.`);
} catch (error) {
  if (!(error instanceof InstallFailure)) throw error;
  console.error(error.message);
  process.exitCode = 1;
}
