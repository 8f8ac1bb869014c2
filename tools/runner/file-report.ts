/** Output of a failing file that is shown: enough for a log of a crash, and a runaway loop does not fill the disk. */
const maxOutput = 64 * 1024;

const listedFiles = 15;

export interface Failure {
  /** The test's name, or none if the file failed as a whole. */
  readonly name?: string;
  readonly line?: number | undefined;
  readonly reason: string;
}

/** What happened in one test file. */
export class FileReport {
  readonly file: string;
  readonly #startedMs = performance.now();
  readonly failures: string[] = [];
  #output = '';
  passed = 0;
  /** Includes the processes that the file started. */
  cpuSeconds = 0;

  constructor(file: string) {
    this.file = file;
  }

  addOutput(text: string): void {
    this.#output = (this.#output + text).slice(-maxOutput);
  }

  addFailure({ name, line = 1, reason }: Failure): void {
    const place = name === undefined ? this.file : `${this.file}:${line} ${name}`;
    this.failures.push(`✖ ${place}\n${indent(reason)}`);
  }

  /** One line if the file passed; otherwise also its failures and its output. */
  print(): string {
    const seconds = ((performance.now() - this.#startedMs) / 1_000).toFixed(1);
    const tests = this.passed + this.failures.length;
    const summary = `${this.file} (${tests} tests, ${seconds} s, CPU ${this.cpuSeconds.toFixed(1)} s)`;
    if (this.failures.length === 0) return `✔ ${summary}`;
    const output = this.#output === '' ? [] : ['  output:', indent(this.#output)];
    return [`✖ ${summary}`, ...this.failures, ...output].join('\n');
  }
}

/**
 * Prints the files that took most CPU time, which on a machine with few cores decides how long the suite takes.
 */
export function printMostExpensive(reports: readonly FileReport[]): void {
  if (reports.length <= listedFiles) return;
  const total = reports.reduce((sum, report) => sum + report.cpuSeconds, 0);
  console.log(`${reports.length} files took ${total.toFixed(0)} s of CPU time, most of all:`);
  const sorted = reports.toSorted((a, b) => b.cpuSeconds - a.cpuSeconds);
  for (const { file, cpuSeconds } of sorted.slice(0, listedFiles)) {
    console.log(`${cpuSeconds.toFixed(1).padStart(7)} s  ${file}`);
  }
}

function indent(text: string): string {
  return text.replace(/^/gm, '  ');
}
