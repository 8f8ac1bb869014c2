#!/usr/bin/env node
/**
 * Makes this folder ready to run: `node bin/setup.js` brings node_modules in line with package-lock.json and builds the
 * console when its sources have changed, `--tests` also finds or installs the programs of the system that tests use,
 * `--long` those that only the long tests use, `--bench` those of the benchmarks, and `--package` builds what `npm pack`
 * packs. Plain JavaScript without dependencies, because it runs before anything is installed, on whatever Node the
 * machine has.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  accessSync,
  chmodSync,
  constants,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, delimiter, dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('..', import.meta.url));
const runtime = join(root, 'node_modules/.bin/node');
const stampFile = join(root, 'node_modules/.grapevine-setup');

const consoleFolder = join(root, 'bff-web/console');
const consoleStampFile = join(root, 'node_modules/.grapevine-console');
/** Sources of the console: its own files, the client library, and the verifier that it shares with the services. */
const consoleSources = [consoleFolder, join(root, 'client/src'), join(root, 'shared/src')];

/**
 * System programs that tests and benchmarks need. `debian` is the package that contains them, or several. With `file`, only this
 * file is extracted, because installing the package would start a server. `conda` is the package of conda-forge for a program
 * that Debian lacks. `versions` is a folder in which Debian keeps the programs as VERSION/bin/NAME, not on PATH. `setting`
 * is a file that exists during the installation.
 */
const systemPrograms = [
  { programs: ['openssl'], debian: 'openssl', use: 'the TLS tests', flags: ['--tests'] },
  { programs: ['unshare'], debian: 'util-linux', use: 'the disk trouble tests', flags: ['--tests'] },
  { programs: ['ip'], debian: 'iproute2', use: 'the tests with several machines', flags: ['--tests'] },
  { programs: ['script'], debian: 'bsdutils', use: 'the completion test', flags: ['--tests'] },
  { programs: ['curl'], debian: 'curl', use: 'the HTTP/2 tests', flags: ['--tests'] },
  { programs: ['chromium'], debian: 'chromium', use: 'the console tests', flags: ['--tests'] },
  { programs: ['strace'], debian: 'strace', use: 'the disk trouble tests', flags: ['--tests'] },
  { programs: ['systemd-notify'], debian: 'systemd', use: 'the systemd tests', flags: ['--tests'] },
  {
    programs: ['redis-server'],
    debian: 'redis-server',
    use: 'the tests of shared rates, and the append benchmark',
    flags: ['--tests', '--bench'],
  },
  {
    programs: ['promtool'],
    debian: 'prometheus',
    file: 'usr/bin/promtool',
    use: 'the alert tests',
    flags: ['--tests'],
  },
  {
    programs: ['grpc_python_plugin'],
    debian: 'protobuf-compiler protobuf-compiler-grpc python3-grpcio',
    use: 'the guide for services',
    flags: ['--tests'],
  },
  {
    programs: ['nats-server'],
    debian: 'nats-server',
    file: 'usr/sbin/nats-server',
    use: 'the tests of the bridge, and the benchmark of services',
    flags: ['--tests', '--bench'],
  },
  {
    programs: ['nginx'],
    debian: 'nginx',
    file: 'usr/sbin/nginx',
    use: 'the reverse proxy test, and the gateway benchmark',
    flags: ['--tests', '--bench'],
  },
  {
    programs: ['ngx_nchan_module.so'],
    debian: 'libnginx-mod-nchan',
    file: 'usr/lib/nginx/modules/ngx_nchan_module.so',
    use: 'the benchmark of live delivery',
    flags: ['--bench'],
  },
  { programs: ['wrk'], debian: 'wrk', use: 'the gateway benchmark', flags: ['--bench'] },
  { programs: ['h2load'], debian: 'nghttp2-client', use: 'the gateway benchmark', flags: ['--bench'] },
  {
    programs: ['initdb'],
    debian: 'postgresql',
    versions: '/usr/lib/postgresql',
    // Otherwise the package would create and start a server.
    setting: { path: '/etc/postgresql-common/createcluster.d/grapevine.conf', text: 'create_main_cluster = false\n' },
    use: 'the tests of the outbox',
    flags: ['--long'],
  },
  { programs: ['weed'], conda: 'seaweedfs=4.18', use: 'the tests of the archive on S3', flags: ['--long'] },
];

/** How much output of package managers is kept to show when they fail. */
const maxOutputBytes = 16 * 1024 * 1024;
const shownLines = 25;
/** How long to wait for another run of apt-get, such as an automatic upgrade, and between two tries. */
const maxLockMs = 300_000;
const lockPauseMs = 1_000;

const isPackaging = process.argv.includes('--package');

installPackages();
buildConsole();
installSystemPrograms();
if (isPackaging) buildPackage();

function installPackages() {
  const stamp = expectedStamp();
  if (existsSync(runtime) && readStamp(stampFile) === stamp) return;
  // npm installs the packages itself before it prepares a package, for example from a git address.
  if (isPackaging && linkRuntime()) return;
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
 * Links the platform's Node to the folder that npm scripts search first. Every platform's package has a program called
 * `node`, and npm 10, which comes with Node 20, links none of them. Returns false if this platform has no such package.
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
 * Identifies the lock file and platform for which node_modules was installed. Optional packages differ between
 * platforms, so a copied folder is not valid.
 */
function expectedStamp() {
  const lock = readFileSync(join(root, 'package-lock.json'));
  return `${createHash('sha256').update(lock).digest('hex')} ${process.platform} ${process.arch}\n`;
}

/**
 * Builds the console with vite if its sources have changed. Compares their content, because file times change with
 * every checkout.
 */
function buildConsole() {
  if (!existsSync(consoleFolder)) return;
  const stamp = sourcesStamp();
  if (existsSync(join(consoleFolder, 'dist/index.html')) && readStamp(consoleStampFile) === stamp) return;
  const vite = join(root, 'node_modules/vite/bin/vite.js');
  const config = join(root, 'bff-web/console/vite.config.ts');
  const result = spawnSync(runtime, [vite, 'build', '--config', config, '--logLevel', 'warn'], {
    cwd: consoleFolder,
    encoding: 'utf8',
  });
  if (result.status !== 0)
    fail(`the console cannot be built.\n${lastLines(result)}`, 'Fix the error in bff-web/console.');
  writeFileSync(consoleStampFile, stamp);
}

function buildPackage() {
  const result = spawnSync(runtime, [join(root, 'bin/package/build.ts')], { cwd: root, encoding: 'utf8' });
  if (result.status !== 0) fail(`the package cannot be built.\n${lastLines(result)}`, 'Correct the files named above.');
}

function sourcesStamp() {
  const hash = createHash('sha256').update(expectedStamp());
  for (const path of consoleSources.flatMap(filesBelow))
    hash.update(`${relative(root, path)}\n`).update(readFileSync(path));
  return hash.digest('hex');
}

/** Returns the source files in the same order on every machine, without tests and build output. */
function filesBelow(folder) {
  return readdirSync(folder, { withFileTypes: true })
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .filter(({ name }) => name !== 'dist' && !/\.(test|fixture)\.tsx?$/.test(name))
    .flatMap((entry) => (entry.isDirectory() ? filesBelow(join(folder, entry.name)) : [join(folder, entry.name)]));
}

function readStamp(file) {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return undefined;
  }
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

function installSystemPrograms() {
  const wanted = systemPrograms.filter(({ flags }) => flags.some((flag) => process.argv.includes(flag)));
  const missing = wanted.filter((entry) => !isInstalled(entry));
  installFromDebian(missing.filter((entry) => entry.debian !== undefined));
  for (const entry of missing) if (entry.conda !== undefined) installFromCondaForge(entry);
}

function isInstalled({ programs, file, versions }) {
  if (programs.some(isOnPath)) return true;
  if (file?.endsWith('.so')) return existsSync(`/${file}`);
  if (versions === undefined || !existsSync(versions)) return false;
  return readdirSync(versions).some((version) => isExecutable(join(versions, version, 'bin', programs[0])));
}

function nameOf({ programs, use }) {
  return `${programs[0]} (for ${use})`;
}

/** Installs a package below node_modules, which needs no root, and links its program to a folder that npm scripts search. */
function installFromCondaForge(entry) {
  const [program] = entry.programs;
  const remedy = `Put ${program} on PATH. It is in the package ${entry.conda} of conda-forge, which this set-up installs if micromamba is on PATH.`;
  if (!isOnPath('micromamba')) fail(`this needs ${nameOf(entry)}, not found on PATH.`, remedy);
  process.stderr.write(`Installing ${nameOf(entry)} … `);
  const folder = join(root, 'node_modules/.conda', program);
  const link = join(root, 'node_modules/.bin', program);
  // Left by an installation that was interrupted.
  for (const path of [folder, link]) rmSync(path, { recursive: true, force: true });
  const args = ['create', '-y', '-p', folder, '-c', 'conda-forge', entry.conda];
  const result = spawnSync('micromamba', args, { encoding: 'utf8', maxBuffer: maxOutputBytes });
  if (result.status !== 0) fail(`micromamba ${args.join(' ')} failed.\n${lastLines(result)}`, remedy);
  symlinkSync(relative(dirname(link), join(folder, 'bin', program)), link);
  process.stderr.write('done.\n');
}

function installFromDebian(missing) {
  if (missing.length === 0) return;
  const names = missing.map(nameOf).join(', ');
  const command = `apt-get update && apt-get install -y ${missing.map((entry) => entry.debian).join(' ')}`;
  if (process.getuid?.() !== 0 || !isOnPath('apt-get')) {
    fail(`this needs ${names}, not found on PATH.`, `On Debian: sudo sh -c '${command}'`);
  }
  process.stderr.write(`Installing ${names} … `);
  const packages = missing.filter((entry) => entry.file === undefined).flatMap((entry) => entry.debian.split(' '));
  const runOrFail = (program, args, cwd) => {
    const result = runWhenUnlocked(program, args, cwd);
    if (result.status !== 0)
      fail(`${program} ${args.join(' ')} failed.\n${lastLines(result)}`, `Install by hand: ${command}`);
  };
  runOrFail('apt-get', ['update'], root);
  for (const { setting } of missing) if (setting !== undefined) writeUntilExit(setting);
  if (packages.length > 0) runOrFail('apt-get', ['install', '-y', ...packages], root);
  for (const { debian, file } of missing) if (file !== undefined) extractProgram(debian, file, runOrFail);
  process.stderr.write('done.\n');
}

function writeUntilExit({ path, text }) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
  process.once('exit', () => rmSync(path, { force: true }));
}

/** Runs a program of Debian's package manager. Repeats it while another run holds the lock. */
function runWhenUnlocked(program, args, cwd) {
  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive', LC_ALL: 'C' };
  const deadline = Date.now() + maxLockMs;
  while (true) {
    const result = spawnSync(program, args, { cwd, encoding: 'utf8', maxBuffer: maxOutputBytes, env });
    const isLocked = result.status !== 0 && /Could not get lock/.test(`${result.stderr}`);
    if (!isLocked || Date.now() > deadline) return result;
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, lockPauseMs);
  }
}

/** Extracts one program of a Debian package to a folder that npm scripts search. */
function extractProgram(debian, file, runOrFail) {
  const folder = mkdtempSync(join(tmpdir(), 'grapevine-setup-'));
  try {
    runOrFail('apt-get', ['download', debian], folder);
    const archive = readdirSync(folder).find((name) => name.endsWith('.deb')) ?? `${debian}.deb`;
    runOrFail('dpkg-deb', ['-x', archive, 'content'], folder);
    const program = join(root, 'node_modules/.bin', basename(file));
    copyFileSync(join(folder, 'content', file), program);
    chmodSync(program, 0o755);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function isOnPath(program) {
  const folders = [join(root, 'node_modules/.bin'), ...(process.env.PATH ?? '').split(delimiter)];
  return folders.some((folder) => isExecutable(join(folder, program)));
}

function isExecutable(path) {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

function lastLines({ stdout, stderr, error }) {
  const text = `${stdout ?? ''}${stderr ?? ''}${error ? `${error.message}\n` : ''}`;
  return text.trimEnd().split('\n').slice(-shownLines).join('\n');
}

function fail(what, remedy) {
  process.stderr.write(`\ngrapevine set-up: ${what}\n${remedy}\n`);
  process.exit(1);
}
