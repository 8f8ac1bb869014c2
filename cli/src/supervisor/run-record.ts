import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { readProcessStat } from './process-stat.ts';

/**
 * `up.pids` lists the processes that use a data directory, one `pid start` per line. `cluster.json` lists them only
 * once all are ready, and a supervisor may be killed before that.
 */
function recordPath(dataDir: string): string {
  return `${dataDir}/up.pids`;
}

/**
 * Writes synchronously, so that no process is missing from the record if the supervisor is killed in the next moment.
 */
export function recordProcesses(dataDir: string, pids: readonly number[]): void {
  const lines = pids.map((pid) => `${pid} ${readProcessStat(pid)?.start ?? ''}\n`);
  try {
    writeFileSync(recordPath(dataDir), lines.join(''), { mode: 0o600 });
  } catch {
    // On a full disk, the record becomes outdated, but the cluster keeps running.
  }
}

export function removeProcessRecord(dataDir: string): void {
  rmSync(recordPath(dataDir), { force: true });
}

/**
 * Returns the processes of the last run that still exist because their supervisor was killed. Where the system reports
 * start times, excludes other processes that have got the same id since.
 */
export function remainingProcesses(dataDir: string): readonly number[] {
  let text: string;
  try {
    text = readFileSync(recordPath(dataDir), 'utf8');
  } catch {
    return [];
  }
  return text.split('\n').flatMap((line) => {
    const [pid = '', start = ''] = line.split(' ');
    return /^[1-9]\d*$/.test(pid) && (readProcessStat(Number(pid))?.start ?? '') === start ? [Number(pid)] : [];
  });
}
