import { spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempDisposableSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import { isOnPath, listOf, missingAmong, programFolder, type Workplace } from './missing-programs.ts';
import type { CondaPackage, DebianFile, DebianPackages, NpmPackage, SystemProgram } from './system-programs.ts';

/** How much output of a package manager is kept, and how many of its last lines are shown when it fails. */
const maxOutputBytes = 16 * 1024 * 1024;
const shownLines = 25;
/** How long to wait for another run of apt-get, such as an automatic upgrade, and between two attempts. */
const maxLockMs = 300_000;
const lockPauseMs = 1_000;

export interface InstallerOptions extends Workplace {
  /** Other users install Debian's packages with sudo. */
  readonly isRoot: boolean;
  readonly print: (line: string) => void;
}

/** A failure with its remedy, which needs no stack trace. */
export class InstallFailure extends Error {}

function packagesFor(source: SystemProgram['source']): DebianPackages | [] {
  if (source.kind === 'packages') return source;
  return (source.kind === 'conda' ? undefined : source.libraries) ?? [];
}

/** Installs system programs from Debian, conda-forge and npm. Only Debian's packages go outside the checkout. */
export class Installer {
  readonly #options: InstallerOptions;

  constructor(options: InstallerOptions) {
    this.#options = options;
  }

  /** Installs those of `programs` that are missing. Throws `InstallFailure`. */
  async install(programs: readonly SystemProgram[]): Promise<void> {
    const missing = missingAmong(programs, this.#options);
    if (missing.length === 0) return;
    const fromDebian = missing.filter(({ source }) => source.kind !== 'conda');
    const fromCondaForge = missing.filter(({ source }) => source.kind === 'conda');
    this.#require('apt-get', fromDebian);
    this.#require('micromamba', fromCondaForge);
    this.#options.print(`Installing ${listOf(missing)}.`);
    if (fromDebian.length > 0) {
      await this.#installPackages(missing.flatMap(({ source }) => packagesFor(source)));
    }
    for (const { name, source } of missing) {
      if (source.kind === 'file') await this.#extract(name, source);
      if (source.kind === 'conda') await this.#installFromCondaForge(name, source);
      if (source.kind === 'npm') await this.#installFromNpm(name, source);
    }
  }

  #require(manager: string, programs: readonly SystemProgram[]): void {
    if (programs.length === 0 || isOnPath(manager, this.#options)) return;
    throw new InstallFailure(`Without ${manager}, this cannot install ${listOf(programs)}. Put them on PATH yourself.`);
  }

  /** Also updates the lists of packages, which `apt-get download` needs. */
  async #installPackages(sources: readonly DebianPackages[]): Promise<void> {
    const packages = sources.flatMap((source) => source.packages);
    const settings = sources.flatMap(({ setting }) => setting ?? []);
    // The browser recommends about a hundred packages, among them servers for printing and for mDNS.
    const install = `apt-get install -y --no-install-recommends ${packages.join(' ')}`;
    const script = [
      'apt-get update',
      ...settings.map(({ path, line }) => `mkdir -p ${dirname(path)} && echo "${line}" > ${path}`),
      ...(packages.length > 0 ? [`DEBIAN_FRONTEND=noninteractive ${install}`] : []),
      ...settings.map(({ path }) => `rm ${path}`),
    ].join(' && ');
    if (this.#options.isRoot) return this.#run('/bin/sh', ['-c', script]);
    if (!isOnPath('sudo', this.#options)) {
      throw new InstallFailure(`Run this as root, and then the same command again:\n${script}`);
    }
    this.#options.print(`With sudo: ${script}`);
    await this.#run('sudo', ['/bin/sh', '-c', script]);
  }

  async #extract(name: string, source: DebianFile): Promise<void> {
    using directory = mkdtempDisposableSync(join(tmpdir(), 'grapevine-programs-'));
    await this.#run('apt-get', ['download', source.package, ...(source.companions ?? [])], directory.path);
    await this.#unpack(name, source.path, async (target) => {
      for (const file of readdirSync(directory.path)) await this.#run('dpkg-deb', ['-x', file, target], directory.path);
    });
  }

  #installFromCondaForge(name: string, source: CondaPackage): Promise<void> {
    const packages = [source.package, ...(source.companions ?? [])];
    return this.#unpack(name, join('bin', name), (target) =>
      this.#run('micromamba', ['create', '-y', '-p', target, '-c', 'conda-forge', ...packages]),
    );
  }

  #installFromNpm(name: string, source: NpmPackage): Promise<void> {
    return this.#unpack(name, join('node_modules/.bin', name), (target) =>
      this.#run('npm', ['install', '--prefix', target, '--ignore-scripts', source.package], dirname(target)),
    );
  }

  /** Lets `fill` write a directory below node_modules, and links its file `path` to where npm scripts find programs. */
  async #unpack(name: string, path: string, fill: (directory: string) => Promise<void>): Promise<void> {
    const directory = join(this.#options.checkout, 'node_modules/.programs', name);
    const link = join(programFolder(this.#options), name);
    // Left by an installation that was interrupted.
    for (const left of [directory, link]) rmSync(left, { recursive: true, force: true });
    mkdirSync(dirname(directory), { recursive: true });
    await fill(directory);
    chmodSync(join(directory, path), 0o755);
    symlinkSync(relative(dirname(link), join(directory, path)), link);
  }

  /** Runs a package manager, and repeats it while another run of apt-get holds the lock. */
  async #run(program: string, args: readonly string[], cwd = this.#options.checkout): Promise<void> {
    const env = { ...process.env, PATH: this.#options.path, LC_ALL: 'C' };
    const deadline = performance.now() + maxLockMs;
    for (;;) {
      const result = spawnSync(program, args, { cwd, env, encoding: 'utf8', maxBuffer: maxOutputBytes });
      if (result.status === 0) return;
      const output = result.error?.message ?? result.stdout + result.stderr;
      if (!output.includes('Could not get lock') || performance.now() > deadline) {
        const lastLines = output.trimEnd().split('\n').slice(-shownLines).join('\n');
        throw new InstallFailure(`${program} ${args.join(' ')} failed.\n${lastLines}`);
      }
      await delay(lockPauseMs);
    }
  }
}
