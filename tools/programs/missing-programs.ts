import { accessSync, constants, globSync, statSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import process from 'node:process';
import { root } from '../runner/test-files.ts';
import { type Purpose, type SystemProgram, systemPrograms } from './system-programs.ts';

/** Where programs are looked for and installed. */
export interface Workplace {
  /** The checkout. Programs that need no installation are put below its node_modules. */
  readonly checkout: string;
  /** The value of PATH. */
  readonly path: string;
}

export const thisWorkplace: Workplace = { checkout: root, path: process.env['PATH'] ?? '' };

/** The directory that npm scripts search before PATH. */
export function programFolder({ checkout }: Workplace): string {
  return join(checkout, 'node_modules/.bin');
}

export function isOnPath(name: string, workplace: Workplace): boolean {
  return findOnPath(name, workplace) !== undefined;
}

export function findOnPath(name: string, workplace: Workplace): string | undefined {
  const directories = [programFolder(workplace), ...workplace.path.split(delimiter)];
  return directories.map((directory) => join(directory, name)).find(isExecutable);
}

export function missingAmong(programs: readonly SystemProgram[], workplace: Workplace): SystemProgram[] {
  return programs.filter(
    ({ name, elsewhere }) =>
      !isOnPath(name, workplace) && (elsewhere === undefined || globSync(elsewhere).length === 0),
  );
}

export function programsFor(purpose: Purpose): SystemProgram[] {
  return systemPrograms.filter(({ purposes }) => purposes.includes(purpose));
}

export function listOf(programs: readonly SystemProgram[]): string {
  return programs.map(({ name, use }) => `${name} (for ${use})`).join(', ');
}

/** Prints which programs this machine lacks, and the command that installs them. Returns whether it lacks any. */
export function warnOfMissingPrograms(purpose: Purpose): boolean {
  const missing = missingAmong(programsFor(purpose), thisWorkplace);
  if (missing.length === 0) return false;
  const flags = { 'long tests': '', 'soak tests': ' -- --soak', benchmarks: ' -- --bench' };
  const command = `npm run install:programs${flags[purpose]}`;
  console.error(`The ${purpose} need ${listOf(missing)}.\nPut them on PATH, or install them with: ${command}`);
  return true;
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
