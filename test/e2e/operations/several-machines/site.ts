import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import manifest from '../../../../package.json' with { type: 'json' };
import { root } from '../../../../tools/runner/test-files.ts';
import { createMachines } from './machines.ts';
import { commandsOf, type Title } from './manual.ts';
import { Operator } from './operator.ts';

/** Milliseconds for one block of commands, or one wait. Several times what the longest takes on a busy machine. */
export const deadlineMs = 300_000;

const machines = [...'abcdefghij'].map((letter) => `${letter}.example`);
const packageName = `grapevine-${manifest.version}.tgz`;

/** The machines, and the operator's terminal. */
export class Site extends Operator {
  /** The host of the node `c`, without `.example`. */
  third = 'c';

  private constructor(desk: string, hosts: string) {
    super(desk, deadlineMs, {
      HOSTS: hosts,
      PROGRAMS: join(import.meta.dirname, 'programs.sh'),
      UNIT: join(root, 'deploy/systemd/grapevine@.service'),
      SERVICE_OPTIONS: `--import=${join(import.meta.dirname, './host-clock.ts')}`,
    });
  }

  /** Creates the machines in `folder`, and installs the program of `checkout` on them. */
  static async open(directory: string, checkout: string): Promise<Site> {
    const [hosts, desk] = [join(directory, 'hosts'), join(directory, 'desk')];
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

  /** Runs a block of the manual, with other letters for the hosts in `renamed`. */
  follow(title: Title, renamed: Readonly<Record<string, string>> = {}, block = 0): Promise<string> {
    const letters: Readonly<Record<string, string>> = { c: this.third, ...renamed };
    return this.run(commandsOf(title, block).replace(/(?<![\w-])[a-j]\b/g, (letter) => letters[letter] ?? letter));
  }
}
