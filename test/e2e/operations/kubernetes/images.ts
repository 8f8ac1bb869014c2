/** Images for containerd. No registry can be reached, so programs of this machine stand in for the base image. */
import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { copyFileSync, cpSync, globSync, mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { readImageVariables } from '../../../deploy/manifests.ts';

/** Holds the namespaces of each pod. */
export const sandboxImage = 'registry.example/sandbox:1';
export const grapevineImage = 'registry.example/grapevine';

const systemPath = '/usr/bin:/bin';

export function buildSandboxImage(directory: string): void {
  const settings = { Entrypoint: ['tini', '--', 'sleep', 'infinity'], Env: [`PATH=${systemPath}`] };
  build(join(directory, 'sandbox.tar'), sandboxImage, settings, (files) => {
    for (const program of ['/usr/bin/tini', '/bin/sleep']) copyProgram(program, files);
  });
}

/** Packs and installs a checkout as the Dockerfile does. */
export function buildGrapevineImage(directory: string, checkout: string, tag: string): void {
  const variables = { PATH: `/opt/grapevine/node_modules/.bin:${systemPath}`, ...readImageVariables() };
  const settings = {
    User: '1000:1000',
    Entrypoint: ['tini', '--', 'grapevine'],
    Env: Object.entries(variables).map(([name, value]) => `${name}=${value}`),
  };
  build(join(directory, `${tag}.tar`), `${grapevineImage}:${tag}`, settings, (files) => {
    using packed = mkdtempDisposableSync(join(tmpdir(), 'grapevine-'));
    execFileSync('npm', ['pack', '--pack-destination', packed.path], { cwd: checkout, stdio: 'pipe' });
    const prefix = join(files, 'opt/grapevine');
    const flags = ['--prefix', prefix, '--offline', '--omit=optional', '--ignore-scripts', '--no-audit', '--no-fund'];
    execFileSync('npm', ['install', ...flags, ...globSync(join(packed.path, '*.tgz'))]);
    // The only packages that npm would download.
    cpSync(join(checkout, 'node_modules/@lmdb'), join(prefix, 'node_modules/@lmdb'), { recursive: true });
    for (const addon of globSync(join(prefix, '**/*.node'))) copyLibrariesOf(addon, files);
    for (const program of ['/usr/bin/tini', '/bin/sleep', '/bin/sh', '/bin/readlink']) copyProgram(program, files);
    // Without this directory, Node prints a warning.
    mkdirSync(join(files, 'etc/ssl/certs'), { recursive: true });
    copyProgram(process.execPath, files, '/usr/bin/node');
  });
}

/** Writes an archive in the format of `docker save`. Its one layer has the files that `fill` puts into a directory. */
function build(archive: string, name: string, settings: object, fill: (files: string) => void): void {
  using work = mkdtempDisposableSync(join(tmpdir(), 'grapevine-'));
  const files = join(work.path, 'files');
  mkdirSync(files);
  fill(files);
  execFileSync('tar', ['-cf', 'layer.tar', '--mode', 'a+rX', '-C', files, '.'], { cwd: work.path });
  const hash = createHash('sha256').update(readFileSync(join(work.path, 'layer.tar')));
  const config = {
    architecture: process.arch === 'x64' ? 'amd64' : process.arch,
    os: 'linux',
    config: settings,
    rootfs: { type: 'layers', diff_ids: [`sha256:${hash.digest('hex')}`] },
  };
  const manifest = [{ Config: 'config.json', RepoTags: [name], Layers: ['layer.tar'] }];
  writeFileSync(join(work.path, 'config.json'), JSON.stringify(config));
  writeFileSync(join(work.path, 'manifest.json'), JSON.stringify(manifest));
  execFileSync('tar', ['-cf', archive, '-C', work.path, 'config.json', 'manifest.json', 'layer.tar']);
}

function copyProgram(program: string, files: string, path = program): void {
  copy(program, join(files, path));
  copyLibrariesOf(program, files);
}

function copyLibrariesOf(program: string, files: string): void {
  // `ldd` fails for an addon that was built for another C library. Node does not load that one.
  const { stdout } = spawnSync('ldd', [program], { encoding: 'utf8' });
  for (const library of stdout.match(/\/\S+(?= \(0x)/g) ?? []) copy(library, join(files, library));
}

function copy(from: string, to: string): void {
  mkdirSync(dirname(to), { recursive: true });
  copyFileSync(from, to);
}
