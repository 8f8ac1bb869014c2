import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import manifest from '../../package.json' with { type: 'json' };

/** The code that a process runs. */
export interface Release {
  readonly version: string;
  /** The first 12 digits of the commit; `unknown` if git cannot tell. */
  readonly commit: string;
}

/** The build of the package replaces this name by the commit. In a checkout, the name does not exist. */
declare const GRAPEVINE_COMMIT: string | undefined;

const commitPattern = /^[0-9a-f]{12}$/;
/** Time limit for git in milliseconds. Git usually needs a few milliseconds. */
const gitMs = 2_000;

let known: Release | undefined;

/** Returns the version and the commit of this process. */
export function release(): Release {
  known ??= {
    version: manifest.version,
    commit: typeof GRAPEVINE_COMMIT === 'string' ? GRAPEVINE_COMMIT : commitOf(join(import.meta.dirname, '../../..')),
  };
  return known;
}

/** Returns the commit that is checked out in `root`. */
export function commitOf(root: string): string {
  try {
    const commit = execFileSync('git', ['--git-dir=.git', 'rev-parse', '--short=12', 'HEAD'], {
      cwd: root,
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
      timeout: gitMs,
    }).trim();
    return commitPattern.test(commit) ? commit : 'unknown';
  } catch {
    // There is no git, or the directory is not a checkout.
    return 'unknown';
  }
}
