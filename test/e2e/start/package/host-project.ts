/** Installs the package in a project of its own, outside this repository, as users do. */
import assert from 'node:assert/strict';
import { type ChildProcessByStdio, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { promisify } from 'node:util';
import { root } from '../../../../tools/runner/test-files.ts';
import { freeBasePort } from '../../../fixtures/free-base-port.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { freshEnvironment } from '../readme/npm-start.ts';

/** Uses the libraries: publishes, subscribes, reads and verifies. */
const application = `
import { connect } from 'grapevine/client';
import { scopes } from 'grapevine/server';
import { verifyMessageProof } from 'grapevine/verifier';
if (scopes\`messages:read:\${'*'}\` !== 'messages:read::2A') throw new Error('grapevine/server does not encode values');
const [url, token] = process.argv.slice(2);
const grapevine = connect({ url, token });
const live = grapevine.subscribe('orders/eu');
await grapevine.publish('orders/eu', { crates: 4 });
const { id } = (await live.next()).value;
await live.return();
const { messages } = await grapevine.messages('orders/eu', { last: 1 });
const { valid } = verifyMessageProof(await grapevine.proof(id));
console.log(JSON.stringify({ body: messages[0]?.body, valid }));
`;

/** A cluster that an installed package runs. */
export interface HostCluster extends AsyncDisposable {
  readonly gateway: string;
  readonly tokens: { readonly web: string; readonly operator: string };
}

/** An installation on a busy machine; a hang would hold up every test that follows. In milliseconds. */
const longestRunMs = 480_000;
const runFile = promisify(execFile);

/** What the projects of one test file have in common. */
export class HostMachine {
  readonly #environment: NodeJS.ProcessEnv;

  /** `cacheFolder`: where the package keeps the pinned Node, which is installed once for all projects. */
  constructor(cacheFolder: string) {
    this.#environment = { ...freshEnvironment(), GRAPEVINE_CACHE_DIR: cacheFolder };
  }

  run(cwd: string, file: string, ...args: readonly string[]): Promise<{ stdout: string; stderr: string }> {
    return runFile(file, args, { timeout: longestRunMs, encoding: 'utf8', cwd, env: this.#environment });
  }

  start(cwd: string, file: string, ...args: readonly string[]): ChildProcessByStdio<null, Readable, null> {
    return spawn(file, args, {
      timeout: longestRunMs,
      cwd,
      env: this.#environment,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
  }

  /** Creates a project with the package. `specifier` says where npm finds it. */
  async install(specifier: string): Promise<HostProject> {
    const directory = await temporaryFolder();
    const project = new HostProject(this, directory);
    await writeFile(join(project.path, 'package.json'), '{"type": "module"}');
    await project.run('npm', 'install', '--no-audit', '--no-fund', specifier);
    return project;
  }
}

export class HostProject implements AsyncDisposable {
  readonly path: string;
  readonly #machine: HostMachine;
  readonly #directory: AsyncDisposable;

  constructor(machine: HostMachine, directory: AsyncDisposable & { readonly path: string }) {
    this.path = directory.path;
    this.#machine = machine;
    this.#directory = directory;
  }

  run(file: string, ...args: readonly string[]): Promise<{ stdout: string; stderr: string }> {
    return this.#machine.run(this.path, file, ...args);
  }

  start(file: string, ...args: readonly string[]): ChildProcessByStdio<null, Readable, null> {
    return this.#machine.start(this.path, file, ...args);
  }

  /** Makes packages of this repository available, as if the project had installed them. */
  async link(...names: readonly string[]): Promise<void> {
    for (const name of names) {
      const link = join(this.path, 'node_modules', name);
      await mkdir(dirname(link), { recursive: true });
      if (!existsSync(link)) await symlink(join(root, 'node_modules', name), link);
    }
  }

  /** Starts a cluster with these flags of `up`. */
  up(...flags: readonly string[]): Promise<HostCluster> {
    return this.upBy(`npx grapevine up ${flags.join(' ')}`);
  }

  /** Starts a cluster on free ports by a line of the manual. It leaves out npx, which passes no signals on. */
  async upBy(commandLine: string): Promise<HostCluster> {
    const up = `exec node_modules/.bin/grapevine up --json --base-port ${await freeBasePort(3)}`;
    assert.ok(commandLine.includes('npx grapevine up'), commandLine);
    const child = this.start('bash', '-c', commandLine.replace('npx grapevine up', up));
    const ended = once(child, 'exit');
    for await (const line of createInterface(child.stdout)) {
      const { event, gateway, tokens } = JSON.parse(line);
      if (event !== 'ready') continue;
      child.stdout.resume();
      return { gateway, tokens, [Symbol.asyncDispose]: async () => void (child.kill('SIGTERM') && (await ended)) };
    }
    throw new Error(`The cluster did not start; up ended with ${await ended}.`);
  }

  /** Returns what the project's client library read in a cluster after it had published there. */
  async publishAndRead({ gateway, tokens }: HostCluster): Promise<unknown> {
    await writeFile(join(this.path, 'application.js'), application);
    return JSON.parse((await this.run('node', 'application.js', gateway, tokens.web)).stdout);
  }

  [Symbol.asyncDispose](): PromiseLike<void> {
    return this.#directory[Symbol.asyncDispose]();
  }
}
