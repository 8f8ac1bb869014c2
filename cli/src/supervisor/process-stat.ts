import { readFileSync } from 'node:fs';

/** Length of a kernel tick in milliseconds. In everything that programs see, it is 1/100 s on every architecture. */
const tickMs = 10;

export interface ProcessStat {
  /** When the process started, in ticks since boot. Distinguishes it from a later process with the same id. */
  readonly start: string;
  /** CPU time in user and system mode together, in milliseconds. */
  readonly cpuMs: number;
}

/**
 * Returns what the kernel reports about a process (proc(5), `stat`); undefined if the process has ended or the system
 * has no /proc.
 */
export function readProcessStat(pid: number): ProcessStat | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    // The second field is the program's name in parentheses, which can contain spaces and parentheses.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    const userTicks = fields[11];
    const systemTicks = fields[12];
    const start = fields[19];
    return { start: start ?? '', cpuMs: (Number(userTicks) + Number(systemTicks)) * tickMs };
  } catch {
    return undefined;
  }
}
