import { execFile } from 'node:child_process';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import manifest from '../../../../package.json' with { type: 'json' };
import { root } from '../../../../tools/runner/test-files.ts';
import { freshEnvironment } from '../../start/readme/npm-start.ts';
import { Shell } from '../../start/readme/shell.ts';
import { createMachines } from './machines.ts';
import { commandsOf, type Title } from './manual.ts';

/** Milliseconds for one block of commands, or one wait. Several times what the longest takes on a busy machine. */
export const deadlineMs = 300_000;

const machines = [...'abcdefghij'].map((letter) => `${letter}.example`);
const packageName = `grapevine-${manifest.version}.tgz`;
const program = join(root, 'bin/grapevine.js');

export interface Check {
  readonly passed: boolean;
  readonly headline: string;
  readonly output: string;
}

/** The machines, and the operator's terminal. */
export class Site {
  /** The operator's folder. */
  readonly desk: string;
  /** The host of the node `c`, without `.example`. */
  third = 'c';
  readonly #shell: Shell;

  private constructor(desk: string, hosts: string) {
    this.desk = desk;
    this.#shell = new Shell(desk, {
      ...freshEnvironment(),
      HOSTS: hosts,
      PROGRAMS: join(import.meta.dirname, 'programs.sh'),
      UNIT: join(root, 'deploy/systemd/grapevine@.service'),
      SERVICE_OPTIONS: `--import=${join(import.meta.dirname, './host-clock.ts')}`,
    });
  }

  /** Creates the machines in `folder`, and installs the program of `checkout` on them. */
  static async open(folder: string, checkout: string): Promise<Site> {
    const [hosts, desk] = [join(folder, 'hosts'), join(folder, 'desk')];
    for (const path of [hosts, desk]) await mkdir(path, { recursive: true });
    await createMachines(hosts, machines);
    const site = new Site(desk, hosts);
    await site.run('source "$PROGRAMS"');
    await site.installCommandOf(root);
    await site.pack(checkout);
    for (const name of machines) {
      await site.run(`scp ${packageName} root@${name}: && ssh root@${name} npm install --global ./${packageName}`);
      await site.run(`ssh root@${name} mount_disk`);
    }
    return site;
  }

  /** The hosts of the nodes `a`, `b` and `c`. */
  get hosts(): string[] {
    return ['a', 'b', this.third].map((letter) => `${letter}.example`);
  }

  /** From now on, `grapevine` in the operator's terminal runs the command of `checkout`. */
  async installCommandOf(checkout: string): Promise<void> {
    await this.run(`grapevine() { ${checkout}/bin/grapevine.js "$@"; }`);
  }

  /** Like `installCommandOf(root)`, but each call first needs a passed check of the `earlier` release's command. */
  async installCommandAfterCheckOf(earlier: string): Promise<void> {
    await this.run(`grapevine() { ${earlier}/bin/grapevine.js status --check && ${root}/bin/grapevine.js "$@"; }`);
  }

  /** Instead of a package, writes a script that starts a checkout. */
  pack(checkout: string, name = packageName): Promise<void> {
    return writeFile(join(this.desk, name), `#!/bin/sh\nexec ${checkout}/bin/grapevine.js "$@"\n`);
  }

  /** Returns the output. Rejects if a command fails, or at the deadline. */
  async run(commands: string): Promise<string> {
    const output = await Promise.race([this.#shell.run(commands), delay(deadlineMs, undefined, { ref: false })]);
    if (output === undefined) throw new Error(`not within ${deadlineMs} ms:\n${commands}`);
    return output;
  }

  /** Runs a block of the manual, with other letters for the hosts in `renamed`. */
  follow(title: Title, renamed: Readonly<Record<string, string>> = {}, block = 0): Promise<string> {
    const letters: Readonly<Record<string, string>> = { c: this.third, ...renamed };
    return this.run(commandsOf(title, block).replace(/(?<![\w-])[a-j]\b/g, (letter) => letters[letter] ?? letter));
  }

  /** Runs `status --check` in a second terminal. */
  check(flags = ''): Promise<Check> {
    const script = `source deployment/operator.env && exec ${program} status --check ${flags}`;
    const options = { cwd: this.desk, env: freshEnvironment(), timeout: deadlineMs };
    return new Promise((resolve) => {
      execFile('bash', ['-c', script], options, (error, stdout, stderr) => {
        const output = stdout + stderr;
        resolve({ passed: error === null, headline: output.split('\n')[0] ?? '', output });
      });
    });
  }

  /** Repeats the check until its result is the expected one. */
  async checkUntil(what: string, isExpected: (check: Check) => boolean): Promise<Check> {
    const endMs = performance.now() + deadlineMs;
    for (let previous = ''; ; await delay(1_000)) {
      const check = await this.check();
      if (isExpected(check)) return check;
      if (performance.now() > endMs) throw new Error(`not within ${deadlineMs} ms: ${what}\n${check.output}`);
      if (!check.passed && check.headline !== previous) console.log(`    meanwhile ${check.headline}`);
      previous = check.headline;
    }
  }

  async untilHealthy(): Promise<void> {
    await this.checkUntil('the check passes', ({ passed }) => passed);
  }

  /** Returns a file of the folder `deployment`. */
  read(path: string): Promise<string> {
    return readFile(join(this.desk, 'deployment', path), 'utf8');
  }

  async operatorToken(): Promise<string> {
    return /GRAPEVINE_TOKEN='(.*)'/.exec(await this.read('operator.env'))?.[1] ?? '';
  }
}
