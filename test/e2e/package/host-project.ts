/** Installs the package in a project of its own, outside this repository, as users do. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freeBasePort } from '../../fixtures/free-base-port.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { freshEnvironment } from '../readme/npm-start.ts';

/** The client library publishes, subscribes and reads; `up` runs meanwhile and is stopped at the end. Started without npx, which passes no signals on. */
const application = `
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { connect } from 'grapevine/client';
import { scopes } from 'grapevine/server';
import { verifyMessageProof } from 'grapevine/verifier';
if (scopes\`messages:read:\${'*'}\` !== 'messages:read::2A') throw new Error('grapevine/server does not encode values');
const up = spawn('node_modules/.bin/grapevine', ['up', '--json', '--base-port', ...process.argv.slice(2)], { stdio: ['ignore', 'pipe', 'inherit'] });
process.once('SIGTERM', () => up.kill('SIGTERM'));
for await (const line of createInterface(up.stdout)) {
  const event = JSON.parse(line);
  if (event.event !== 'ready') continue;
  const grapevine = connect({ url: event.gateway, token: event.tokens.web });
  const live = grapevine.subscribe('orders/eu');
  await grapevine.publish('orders/eu', { crates: 4 });
  const { id } = (await live.next()).value;
  await live.return();
  const { messages } = await grapevine.messages('orders/eu');
  const { valid } = verifyMessageProof(await grapevine.proof(id));
  console.log(JSON.stringify({ body: messages[0]?.body, valid }));
  break;
}
up.kill('SIGTERM');
await once(up, 'exit');
`;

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

  /** Creates a project with the package. `specifier` says where npm finds it. */
  async install(specifier: string): Promise<HostProject> {
    const folder = await temporaryFolder();
    const project = new HostProject(this, folder);
    await writeFile(join(project.path, 'package.json'), '{"type": "module"}');
    await project.run('npm', 'install', '--no-audit', '--no-fund', specifier);
    return project;
  }
}

export class HostProject implements AsyncDisposable {
  readonly path: string;
  readonly #machine: HostMachine;
  readonly #folder: AsyncDisposable;

  constructor(machine: HostMachine, folder: AsyncDisposable & { readonly path: string }) {
    this.path = folder.path;
    this.#machine = machine;
    this.#folder = folder;
  }

  run(file: string, ...args: readonly string[]): Promise<{ stdout: string; stderr: string }> {
    return this.#machine.run(this.path, file, ...args);
  }

  /** Starts a cluster with these flags of `up`, and returns what the client library read there after it had published. */
  async publishAndRead(...flags: readonly string[]): Promise<unknown> {
    await writeFile(join(this.path, 'application.js'), application);
    const { stdout, stderr } = await this.run('node', 'application.js', `${await freeBasePort(3)}`, ...flags);
    assert.notEqual(stdout, '', `the cluster did not start: ${stderr}`);
    return JSON.parse(stdout);
  }

  [Symbol.asyncDispose](): PromiseLike<void> {
    return this.#folder[Symbol.asyncDispose]();
  }
}
