/**
 * `node test/advisories/main.ts` asks the registry for advisories on the packages in the lock file. The workflow runs
 * it, and `.ci/run` does not: its result changes without a commit, and many mirrors refuse the request.
 */
import { spawnSync } from 'node:child_process';
import process from 'node:process';
import { root } from '../../tools/runner/test-files.ts';
import { openAdvisories } from './advisories.ts';

// npm ends with 1 for every advisory, also for those with an exception.
const { stdout, error } = spawnSync('npm', ['audit', '--json', '--package-lock-only'], {
  cwd: root,
  encoding: 'utf8',
  stdio: ['ignore', 'pipe', 'inherit'],
});
if (error !== undefined) throw error;
const open = openAdvisories(stdout);
if (open.length === 0) console.log('No advisory of high or critical severity is open.');
else {
  console.log(open.join('\n'));
  console.log('Upgrade these. If one has no fix and no input reaches it, say why in test/advisories/advisories.ts.');
  process.exitCode = 1;
}
