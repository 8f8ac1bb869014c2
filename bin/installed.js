/**
 * Starts the command line of an installed package. It runs on the Node that the machine has if that is recent enough.
 * Otherwise the first start fetches the right one through npm into the user's cache folder. Plain JavaScript, because
 * any Node from 20 on may read it. Nothing is written below node_modules.
 */
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import module from 'node:module';
import { constants, homedir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';

/** `up --single` runs the services in this process, so it needs the program that contains them. */
const isSingle = process.argv.includes('--single');
const commandLine = new URL(`../dist/cli/src/${isSingle ? 'single-main' : 'main'}.js`, import.meta.url);

/** Interval of progress dots, in milliseconds. */
const progressMs = 3_000;
/** Number of lines of npm's output to show when it fails. */
const shownLines = 15;

export async function runInstalled() {
  const { packageName, version } = wantedRuntime();
  const cache = cacheFolder();
  if (isRecentEnough(process.versions.node, version)) {
    if (isSingle) (await import('./single-process.js')).saveMemory();
    process.env.NODE_COMPILE_CACHE ??= join(cache, 'compiled');
    module.enableCompileCache(process.env.NODE_COMPILE_CACHE);
    await import(commandLine.href);
    return;
  }
  const folder = join(cache, `${packageName}-${version}`);
  const runtime = join(folder, 'node_modules', packageName, 'bin/node');
  if (!existsSync(runtime)) await install(`${packageName}@${version}`, cache, folder);
  handOver(runtime);
}

/** Returns the package with the pinned Node for this platform. */
function wantedRuntime() {
  const manifest = JSON.parse(readFileSync(new URL('./runtime/package.json', import.meta.url), 'utf8'));
  const platform = `${process.platform}-${process.arch}`;
  const found = Object.entries(manifest.optionalDependencies).find(([name]) => name.endsWith(`-${platform}`));
  if (found === undefined) fail(`there is no Node runtime for ${platform}. Use Linux or macOS on x64 or arm64.`);
  return { packageName: found[0], version: found[1] };
}

/** Whether `found` has the same major version as the pinned one, or a later one. */
function isRecentEnough(found, wanted) {
  return Number.parseInt(found, 10) >= Number.parseInt(wanted, 10);
}

function cacheFolder() {
  const usual = process.platform === 'darwin' ? join(homedir(), 'Library/Caches') : join(homedir(), '.cache');
  return process.env.GRAPEVINE_CACHE_DIR ?? join(process.env.XDG_CACHE_HOME || usual, 'grapevine');
}

/**
 * Installs into a temporary folder and renames it, so that an interrupted or concurrent start leaves no incomplete
 * installation.
 */
async function install(specifier, cache, folder) {
  process.stderr.write(`Installing ${specifier} into ${cache} (first start only) `);
  const progress = setInterval(() => process.stderr.write('.'), progressMs);
  let unfinished;
  try {
    mkdirSync(cache, { recursive: true });
    unfinished = mkdtempSync(join(cache, 'new-'));
    // `--prefix` also moves npm's global configuration, which may name a company's registry, proxy or certificate
    // authorities.
    const globalConfig = execFileSync('npm', ['config', 'get', 'globalconfig'], {
      cwd: unfinished,
      encoding: 'utf8',
    }).trim();
    const places = ['--prefix', unfinished, '--globalconfig', globalConfig];
    await runNpm(['install', ...places, '--ignore-scripts', '--no-audit', '--no-fund', specifier]);
    if (!existsSync(folder)) renameSync(unfinished, folder);
    process.stderr.write(' done.\n');
  } catch (error) {
    // Another start may have finished the installation meanwhile.
    if (!existsSync(folder)) {
      process.stderr.write('\n');
      fail(
        `cannot install the Node version that it needs: ${error.message}\nCheck the connection to the package registry, ` +
          'or set GRAPEVINE_CACHE_DIR to a folder that can be written to. With Node 26 or newer, nothing has to be installed.',
      );
    }
  } finally {
    clearInterval(progress);
    if (unfinished !== undefined) rmSync(unfinished, { recursive: true, force: true });
  }
}

function runNpm(args) {
  return new Promise((resolve, reject) => {
    const child = spawn('npm', args, { stdio: ['ignore', 'pipe', 'pipe'] });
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
function handOver(runtime) {
  if (process.execve !== undefined) process.execve(runtime, [runtime, ...process.argv.slice(1)], process.env);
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
