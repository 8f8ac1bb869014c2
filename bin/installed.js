/**
 * Starts the command line of an installed package. It runs on the Node that the machine has if that is recent enough.
 * Otherwise the first start fetches the right one through npm into the user's cache directory. Plain JavaScript,
 * because any Node from 20 on may read it. Nothing is written below node_modules.
 */
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, symlinkSync, unlinkSync } from 'node:fs';
import module from 'node:module';
import { constants, homedir } from 'node:os';
import { join, resolve } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { replaceProcess } from '../shared/src/process/replace-process.js';

/** `up --single` runs the services in this process, so it needs the program that contains them. */
const isSingle = process.argv.includes('--single');
const commandLine = new URL(`../dist/cli/src/${isSingle ? 'single-main' : 'main'}.js`, import.meta.url);

/**
 * The oldest Node on which the server works. Up to 26.6, a client of TLS 1.2 can get the certificate of another domain
 * (nodejs/node#54235). The libraries need less, so `engines` in package.json names only the major version.
 */
const oldestNode = { major: 26, minor: 7 };

/** Bun and Deno also claim a version of Node. */
const isNode = !('bun' in process.versions || 'deno' in process.versions);

/** Interval of progress dots, in milliseconds. */
const progressMs = 3_000;
/** Number of lines of npm's output to show when it fails. */
const shownLines = 15;

export async function runInstalled() {
  const { packageName, version } = wantedRuntime();
  const cache = cacheFolder();
  if (isNode && isRecentEnough(process.versions.node)) {
    requireBuilt();
    (await import('../shared/src/process/generated-code.js')).forbidGeneratedCode(process);
    if (isSingle) (await import('./single-process.js')).saveMemory();
    if (cache !== undefined) {
      process.env.NODE_COMPILE_CACHE ??= join(cache, 'compiled');
      module.enableCompileCache(process.env.NODE_COMPILE_CACHE);
    }
    await import(commandLine.href);
    return;
  }
  if (cache === undefined) {
    fail(`this user has no home directory to install Node into. Set GRAPEVINE_CACHE_DIR.\n${upgradeAdvice()}`);
  }
  const directory = join(cache, `${packageName}-${version}`);
  const runtime = join(directory, 'node_modules', packageName, 'bin/node');
  if (!existsSync(runtime)) await install(`${packageName}@${version}`, cache, directory, runtime);
  handOver(runtime);
}

/** The script `prepare` builds `dist/`. A package manager that may not run it packs the rest without a warning. */
function requireBuilt() {
  if (existsSync(commandLine)) return;
  fail(
    'this package was not built, because its script "prepare" did not run, as with ignore-scripts=true.\n' +
      'In a checkout of Grapevine, run `npm pack --ignore-scripts=false`, and install the file that it writes. ' +
      'That file needs no scripts.',
  );
}

/** Returns the package with the pinned Node for this platform. */
function wantedRuntime() {
  const manifest = JSON.parse(readFileSync(new URL('./runtime/package.json', import.meta.url), 'utf8'));
  const platform = `${process.platform}-${process.arch}`;
  const found = Object.entries(manifest.optionalDependencies).find(([name]) => name.endsWith(`-${platform}`));
  if (found === undefined) fail(`there is no Node runtime for ${platform}. Use Linux or macOS on x64 or arm64.`);
  return { packageName: found[0], version: found[1] };
}

function isRecentEnough(version) {
  const [major, minor] = version.split('.').map(Number);
  return major === oldestNode.major ? minor >= oldestNode.minor : major > oldestNode.major;
}

function upgradeAdvice() {
  const found = isNode ? `This machine has Node ${process.versions.node}.` : 'This program is not Node.';
  return `${found} With Node ${oldestNode.major}.${oldestNode.minor} or newer, nothing has to be installed.`;
}

/** An absolute path, because npm runs in another directory. Undefined if there is none. */
function cacheFolder() {
  if (process.env.GRAPEVINE_CACHE_DIR) return resolve(process.env.GRAPEVINE_CACHE_DIR);
  const caches = process.env.XDG_CACHE_HOME || cachesInHome();
  return caches && resolve(caches, 'grapevine');
}

function cachesInHome() {
  try {
    return join(homedir(), process.platform === 'darwin' ? 'Library/Caches' : '.cache');
  } catch {
    // The user has neither HOME nor an entry in passwd, as in many containers.
    return undefined;
  }
}

/**
 * Installs into a temporary directory and renames it, so that an interrupted or concurrent start leaves no incomplete
 * installation.
 */
async function install(specifier, cache, directory, runtime) {
  process.stderr.write(`Installing ${specifier} into ${cache} (first start only) `);
  const progress = setInterval(() => process.stderr.write('.'), progressMs);
  let unfinished;
  let failure;
  try {
    mkdirSync(cache, { recursive: true });
    unfinished = mkdtempSync(join(cache, 'new-'));
    await installWithProjectSettings(specifier, unfinished);
    // Programs that clean caches remove old files, and may leave their directories.
    if (existsSync(directory) && !existsSync(runtime)) rmSync(directory, { recursive: true, force: true });
    renameSync(unfinished, directory);
  } catch (error) {
    failure = error;
  }
  clearInterval(progress);
  if (unfinished !== undefined) rmSync(unfinished, { recursive: true, force: true });
  // Another start may have finished the installation meanwhile.
  process.stderr.write(existsSync(runtime) ? ' done.\n' : '\n');
  if (existsSync(runtime)) return;
  fail(
    `cannot install the Node version that it needs: ${failure.message}\n` +
      'Check that npm is installed and reaches the registry in your .npmrc, or set GRAPEVINE_CACHE_DIR to a directory ' +
      `that can be written to.\n${upgradeAdvice()}`,
  );
}

/**
 * `--prefix` also moves the global and the project's configuration of npm, which may name a company's registry, token,
 * proxy or certificate authorities. The project is the one that has this package. The current directory does not count,
 * because any directory could then choose the program that all later starts run.
 */
async function installWithProjectSettings(specifier, destination) {
  // Without `--force`, npm refuses every command in a project whose `devEngines` name pnpm or another Node.
  const askNpm = (cwd, ...args) =>
    execFileSync('npm', [...args, '--force', '--loglevel=error'], { cwd, encoding: 'utf8' }).trim();
  const [abovePackages] = fileURLToPath(new URL('..', import.meta.url)).split('/node_modules/');
  // In a workspace, this is the root, whose configuration npm uses.
  const project = askNpm(abovePackages || '/', 'prefix');
  const settings = join(destination, '.npmrc');
  const places = ['--prefix', destination, '--globalconfig', askNpm(destination, 'config', 'get', 'globalconfig')];
  symlinkSync(join(project, '.npmrc'), settings);
  // Paths in the configuration are relative to the current directory.
  await runNpm(project, ['install', ...places, '--ignore-scripts', '--no-audit', '--no-fund', specifier]);
  unlinkSync(settings);
}

function runNpm(cwd, args) {
  return new Promise((resolve, reject) => {
    const child = spawn('npm', args, { cwd, stdio: ['ignore', 'pipe', 'pipe'] });
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (text) => {
        output += text;
      });
    child.on('error', reject);
    child.on('close', (code) => {
      if (code === 0) resolve();
      else
        reject(
          new Error(`npm ended with code ${code}:\n${output.trimEnd().split('\n').slice(-shownLines).join('\n')}`),
        );
    });
  });
}

/**
 * Replaces this process by `runtime` with the same command or, before Node 22.15, runs it as a child and ends with its
 * exit code.
 */
export function handOver(runtime) {
  replaceProcess(process, runtime, process.argv.slice(1), process.env);
  // The child watches this process, and stops when it is killed.
  const env = { ...process.env, GRAPEVINE_PARENT: String(process.pid) };
  const child = spawn(runtime, process.argv.slice(1), { stdio: 'inherit', env });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill(signal));
  child.on('error', (error) => fail(`cannot run ${runtime}: ${error.message}`));
  child.on('exit', (code, signal) => {
    process.exitCode = code ?? 128 + constants.signals[signal];
  });
}

function fail(message) {
  process.stderr.write(`grapevine: ${message}\n`);
  process.exit(1);
}
