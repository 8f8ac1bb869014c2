import { closeSync, existsSync, fstatSync, openSync, readSync } from 'node:fs';
import { copyFile, stat, truncate } from 'node:fs/promises';
import { dirname } from 'node:path';
import { makeDirectory } from '@grapevine/shared/files/make-directory.ts';

/**
 * Limit of one log file. Each process has a current and a previous file: enough for an hour of full load, and small for
 * a laptop's disk.
 */
const maxLogBytes = 50 * 1024 * 1024;
/** How much of a log's end is read to find out why a process ended. */
const tailBytes = 4_096;

export interface OpenLog {
  /** Opened for appending, so that writes continue at the new end after the file was truncated. */
  readonly descriptor: number;
  /** Position at which the output of this run begins. */
  readonly start: number;
}

export function openLog(path: string): OpenLog {
  // The directory may have been deleted while the cluster runs; a restart must still work.
  makeDirectory(dirname(path));
  const descriptor = openSync(path, 'a', 0o600);
  return { descriptor, start: fstatSync(descriptor).size };
}

/**
 * Rotates a log larger than 50 MiB to `<path>.1`. The process that writes the log keeps it open, so the file is copied
 * and then truncated. Lines written in between are lost, which is better than a full disk.
 */
export async function boundLog(path: string, maxBytes = maxLogBytes): Promise<void> {
  const { size } = await stat(path);
  if (size <= maxBytes) return;
  await copyFile(path, `${path}.1`);
  await truncate(path);
}

/** Matches log records, stack traces and empty lines. */
const notPlainLine = /^([\s{}]|Node\.js v|$)/;

/**
 * Returns the last line after `start` that is not a log record: the reason that a service prints when it cannot start,
 * or crashes.
 */
export function lastPlainLine(path: string, start: number): string | undefined {
  if (!existsSync(path)) return undefined;
  const descriptor = openSync(path, 'r');
  try {
    const { size } = fstatSync(descriptor);
    // A log that is shorter than at the start was rotated, so all of it is from this run.
    const first = start > size ? 0 : start;
    const from = Math.max(first, size - tailBytes);
    const bytes = new Uint8Array(size - from);
    readSync(descriptor, bytes, 0, bytes.length, from);
    const lines = new TextDecoder().decode(bytes).split('\n');
    // The first line is incomplete if it begins before the part that was read.
    if (from > first) lines.shift();
    return lines.findLast((line) => !notPlainLine.test(line));
  } finally {
    closeSync(descriptor);
  }
}
