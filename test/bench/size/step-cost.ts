import { readFileSync } from 'node:fs';
import process from 'node:process';
import { cpuMicroseconds, endedChildrenCpuMicroseconds, processTree } from '../process-cost.ts';

export interface StepCost {
  /** Of all processes that this one has started. */
  readonly cpuSeconds: number;
  /** The peak of the largest one, without mapped files such as the database. */
  readonly megabytes: number;
}

/** Milliseconds between two samples of the memory. A heap does not shrink as fast. */
const sampleMs = 100;

export async function costOf(step: () => Promise<unknown>): Promise<StepCost> {
  let megabytes = 0;
  const sample = (): void => {
    megabytes = Math.max(megabytes, ...ofDescendants(anonymousMegabytes));
  };
  const before = totalCpuMicroseconds();
  using _sampler = setInterval(sample, sampleMs);
  await step();
  sample();
  return { cpuSeconds: (totalCpuMicroseconds() - before) / 1e6, megabytes };
}

function totalCpuMicroseconds(): number {
  return ofDescendants(cpuMicroseconds).reduce((sum, one) => sum + one, endedChildrenCpuMicroseconds());
}

function anonymousMegabytes(pid: number): number {
  const kilobytes = /^RssAnon:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0;
  return (Number(kilobytes) * 1024) / 1e6;
}

/** Reads again if a process has ended meanwhile. */
function ofDescendants(read: (pid: number) => number): number[] {
  for (;;) {
    try {
      return processTree(process.pid).slice(1).map(read);
    } catch (error) {
      const isGone = error instanceof Error && 'code' in error && (error.code === 'ENOENT' || error.code === 'ESRCH');
      if (!isGone) throw error;
    }
  }
}
