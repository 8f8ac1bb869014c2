import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { expectedStamp, readStamp, root, runtime } from './checkout.js';
import { fail, lastLines } from './failure.js';

const stampFile = join(root, 'node_modules/.grapevine-setup');

/** How much output of npm is kept to show when it fails. */
const maxOutputBytes = 16 * 1024 * 1024;

/** Brings node_modules in line with package-lock.json, including the pinned Node. */
export function installPackages({ isPackaging }) {
  const stamp = expectedStamp();
  const installed = readStamp(stampFile);
  if (existsSync(runtime) && installed === stamp) return;
  // npm installs the packages itself before it prepares a package, for example from a git address.
  const isFromNpm = installed === undefined || process.env.npm_lifecycle_event === 'prepare';
  if (isPackaging && isFromNpm && linkRuntime()) return;
  const started = Date.now();
  process.stderr.write('Setting up (first start only) … ');
  const result = runNpm([
    'ci',
    // No package needs its install scripts, and they could run unwanted code.
    '--ignore-scripts',
    // Required even if the machine's npm configuration omits them: the runtime is an optional package, the checks are
    // development packages.
    '--include=dev',
    '--include=optional',
    '--no-audit',
    '--no-fund',
    // Hides warnings that the machine's Node is too old for some packages. They run on the pinned one.
    '--loglevel=error',
  ]);
  if (result.status !== 0) {
    fail(
      `npm ci failed.\n${lastLines(result)}`,
      'Check the connection to the package registry, then run the same command again.',
    );
  }
  if (!linkRuntime()) {
    fail(
      `there is no pinned Node runtime for ${process.platform}-${process.arch}.`,
      'Use Linux or macOS on x64 or arm64; optionalDependencies in package.json has the list.',
    );
  }
  requireRuntimeStarts();
  writeFileSync(stampFile, stamp);
  process.stderr.write(`done in ${Math.round((Date.now() - started) / 1000)} s.\n`);
}

/**
 * Links the platform's Node to the directory that npm scripts search first. Every platform's package has a program
 * called `node`, and npm 10, which comes with Node 20, links none of them. Returns false if this platform has no such
 * package.
 */
function linkRuntime() {
  if (existsSync(runtime)) return true;
  const platform = `${process.platform}-${process.arch}`;
  const program = [`node-${platform}`, `node-bin-${platform}`]
    .map((name) => join(root, 'node_modules', name, 'bin/node'))
    .find((path) => existsSync(path));
  if (program === undefined) return false;
  mkdirSync(dirname(runtime), { recursive: true });
  rmSync(runtime, { force: true });
  symlinkSync(relative(dirname(runtime), program), runtime);
  return true;
}

/**
 * Fails if the runtime does not start. Small systems lack libraries that it needs, and the system's loader names the
 * first missing one.
 */
function requireRuntimeStarts() {
  const { status, stdout, stderr, error } = spawnSync(runtime, ['--version'], { encoding: 'utf8' });
  if (status === 0) return;
  const library = /([\w+-]+)\.so\.(\d+)/.exec(stderr ?? '');
  // A program whose loader is missing also fails with ENOENT.
  const isForeign = error?.code === 'ENOENT';
  fail(
    `the pinned Node runtime does not start.\n${lastLines({ stdout, stderr, error })}`,
    library !== null
      ? `Install the library. On Debian: sudo sh -c 'apt-get update && apt-get install -y ${library[1].replaceAll('_', '-')}${library[2]}'`
      : isForeign
        ? 'It needs a system with the GNU C library, such as Debian, Ubuntu or Fedora; Alpine has another.'
        : `Find out why ${runtime} --version fails, then run the same command again.`,
  );
}

/**
 * Runs the npm that started this program, if there is one, because `npm` from PATH would start with the Node that is
 * about to be replaced.
 */
function runNpm(args) {
  const script = process.env.npm_execpath;
  const options = { cwd: root, encoding: 'utf8', maxBuffer: maxOutputBytes };
  if (script?.endsWith('npm-cli.js')) return spawnSync(process.execPath, [script, ...args], options);
  return spawnSync('npm', args, { ...options, shell: process.platform === 'win32' });
}
