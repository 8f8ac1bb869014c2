import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { root } from '../../../../tools/runner/test-files.ts';
import { freshEnvironment } from '../../start/readme/npm-start.ts';
import { Shell } from '../../start/readme/shell.ts';

const program = join(root, 'bin/grapevine.js');

export interface Check {
  readonly passed: boolean;
  readonly headline: string;
  readonly output: string;
}

/** The operator's terminal, in a directory in which `grapevine init` writes the directory `deployment`. */
export class Operator {
  /** The operator's directory. */
  readonly desk: string;
  readonly #deadlineMs: number;
  readonly #shell: Shell;

  /** `deadlineMs` is for one block of commands, or one wait. */
  constructor(desk: string, deadlineMs: number, variables: Readonly<Record<string, string>>) {
    this.desk = desk;
    this.#deadlineMs = deadlineMs;
    this.#shell = new Shell(desk, { ...freshEnvironment(), ...variables });
  }

  /** Returns the output. Rejects if a command fails, or at the deadline. */
  async run(commands: string): Promise<string> {
    const output = await Promise.race([this.#shell.run(commands), delay(this.#deadlineMs, undefined, { ref: false })]);
    if (output === undefined) throw new Error(`not within ${this.#deadlineMs} ms:\n${commands}`);
    return output;
  }

  /** Runs `status --check` in a second terminal. */
  check(flags = ''): Promise<Check> {
    const script = `source deployment/operator.env && exec ${program} status --check ${flags}`;
    const options = { cwd: this.desk, env: freshEnvironment(), timeout: this.#deadlineMs };
    return new Promise((resolve) => {
      execFile('bash', ['-c', script], options, (error, stdout, stderr) => {
        const output = stdout + stderr;
        resolve({ passed: error === null, headline: output.split('\n')[0] ?? '', output });
      });
    });
  }

  /** Repeats the check until its result is the expected one. */
  async checkUntil(what: string, isExpected: (check: Check) => boolean): Promise<Check> {
    const endMs = performance.now() + this.#deadlineMs;
    for (let previous = ''; ; await delay(1_000)) {
      const check = await this.check();
      if (isExpected(check)) return check;
      if (performance.now() > endMs) throw new Error(`not within ${this.#deadlineMs} ms: ${what}\n${check.output}`);
      if (!check.passed && check.headline !== previous) console.log(`    meanwhile ${check.headline}`);
      previous = check.headline;
    }
  }

  async untilHealthy(): Promise<void> {
    await this.checkUntil('the check passes', ({ passed }) => passed);
  }

  /** Returns a file of the directory `deployment`. */
  read(path: string): Promise<string> {
    return readFile(join(this.desk, 'deployment', path), 'utf8');
  }

  async operatorToken(): Promise<string> {
    return /GRAPEVINE_TOKEN='(.*)'/.exec(await this.read('operator.env'))?.[1] ?? '';
  }
}
