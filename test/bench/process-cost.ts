/** What a process costs, as Linux counts it. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** Linux counts CPU time in ticks of a hundredth of a second, on every architecture that Node runs on. */
const tickMicroseconds = 10_000;
const bytesPerMb = 1_000_000;

/**
 * CPU time of all threads of a process, its own and the kernel's on its behalf (proc_pid_stat(5), fields 14 and 15).
 */
export function cpuMicroseconds(pid: number | undefined): number {
  return microsecondsIn(`/proc/${pid}/stat`, 14);
}

/** CPU time of the children of this process that have ended (fields 16 and 17). */
export function endedChildrenCpuMicroseconds(): number {
  return microsecondsIn('/proc/self/stat', 16);
}

/** The sum of a field and the next one. */
function microsecondsIn(file: string, field: number): number {
  const stat = readFileSync(file, 'utf8');
  // The second field is the name in brackets, which may contain spaces.
  const fields = stat.slice(stat.lastIndexOf(')')).split(' ');
  return (Number(fields[field - 2]) + Number(fields[field - 1])) * tickMicroseconds;
}

/**
 * Returns the memory that only this process uses. The database file is mapped as well, but its pages belong to the
 * system's cache, which can free them at any time.
 */
export function privateMegabytes(pid: number): number {
  let kilobytes = 0;
  let isDatabase = false;
  for (const line of readFileSync(`/proc/${pid}/smaps`, 'utf8').split('\n')) {
    if (/^[0-9a-f]+-[0-9a-f]+ /.test(line)) isDatabase = line.endsWith('/data.mdb');
    else if (!isDatabase) kilobytes += Number(/^Private_(?:Clean|Dirty): +(\d+) kB$/.exec(line)?.[1] ?? 0);
  }
  return (kilobytes * 1024) / bytesPerMb;
}

/** Returns the space that the files in `folder` take on the disk, without their hash-only entries. */
export function diskBytes(directory: string): number {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  const blocks = names.map((name) => statSync(join(directory, name), { throwIfNoEntry: false })?.blocks ?? 0);
  return 512 * blocks.reduce((sum, one) => sum + one, 0);
}

/** Returns the ids of a process and all its descendants. */
export function processTree(pid: number): number[] {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? [];
  return [pid, ...children.flatMap((child) => processTree(Number(child)))];
}
