import { fstatSync } from 'node:fs';

/** The priorities of syslog(3) by our levels. */
const priorities: Readonly<Record<string, number>> = { fatal: 2, error: 3, warn: 4, info: 6, debug: 7, trace: 7 };

/**
 * Returns whether systemd's journal reads this file descriptor. Children with another output inherit the variable
 * JOURNAL_STREAM too, so the variable has to name this very stream (systemd.exec(5)).
 */
export function isJournal(fd: number, journalStream: string | undefined): boolean {
  if (journalStream === undefined) return false;
  const { dev, ino } = fstatSync(fd, { bigint: true });
  return journalStream === `${dev}:${ino}`;
}

/**
 * Puts the priority of each log line before that line. The journal removes the priority again, so readers still get
 * JSON (sd-daemon(3)).
 */
export function withPriorities(lines: string): string {
  return lines.replace(/^\{"level":"(\w+)"/gm, (start, level: string) => `<${priorities[level]}>${start}`);
}
