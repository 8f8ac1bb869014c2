import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface, type Interface } from 'node:readline';

/**
 * `bytes` are allocated on the heap, `systemCalls` are those that read or write, and `requests` are served by HTTP/1.
 * So the requests of nodes are the calls to them.
 */
export const quantities = ['bytes', 'promises', 'systemCalls', 'requests'] as const;
export type Quantity = (typeof quantities)[number];
export type Counts = Readonly<Record<Quantity, number>>;

export function countsBy(count: (quantity: Quantity) => number): Counts {
  return Object.fromEntries(quantities.map((quantity) => [quantity, count(quantity)])) as Counts;
}

/** The environment with which the processes of a cluster can be counted. */
export function withProbe(directory: string): Record<string, string> {
  return { NODE_OPTIONS: `--import=${import.meta.resolve('./probe.ts')}`, COST_PROBE_FOLDER: directory };
}

/** A process that has not responded after this time has ended or hangs. */
const responseMs = 60_000;

/** Reads the counts of one process. */
export class Counter implements Disposable {
  readonly #pid: number;
  readonly #socket: Socket;
  readonly #lines: Interface;
  #previous = countsBy(() => 0);

  constructor(directory: string, pid: number) {
    this.#pid = pid;
    this.#socket = connect(join(directory, `${pid}.sock`));
    this.#lines = createInterface(this.#socket);
  }

  /** Returns what the process has done since the previous call. */
  async take(): Promise<Counts> {
    this.#socket.write('?');
    const [line] = await once(this.#lines, 'line', { signal: AbortSignal.timeout(responseMs) });
    const [bytes = 0, promises = 0, requests = 0] = String(line).split(' ').map(Number);
    const calls = readFileSync(`/proc/${this.#pid}/io`, 'utf8').matchAll(/^sysc[rw]: (\d+)$/gm);
    const systemCalls = calls.reduce((sum, [, count]) => sum + Number(count), 0);
    const now = { bytes, promises, systemCalls, requests };
    const taken = countsBy((quantity) => now[quantity] - this.#previous[quantity]);
    this.#previous = now;
    return taken;
  }

  [Symbol.dispose](): void {
    this.#socket.end();
  }
}
