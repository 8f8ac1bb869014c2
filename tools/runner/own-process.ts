import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { root } from './test-files.ts';

const changeOfProcess = /\bmock\.timers\b|\bmock\.method\((globalThis|Date|performance),|\bstartPreciseCoverage\b/;
/** The inventory of files is global, and keeps what the services of earlier test files have registered. */
const stateOfProcess = /\bfileInventory\b/;
const fixtureImport = /(?:from |import\()'([^']*(?:\.fixture|\/fixtures\/[^']+)\.ts)'/g;

/**
 * Whether a test file, or a fixture that it imports, replaces the global timers or the time, counts steps, or reads
 * global state. Such a file cannot share a process. Timers that earlier files have left would run on its time, and a
 * library that sets one timer for the whole process, as undici does for its timeouts, would keep a replaced one that
 * never runs. Steps are not counted in functions that earlier files have run.
 */
export function needsOwnProcess(file: string): boolean {
  // A set visits what is added to it during the loop.
  const paths = new Set([resolve(root, file)]);
  for (const path of paths) {
    const source = readFileSync(path, 'utf8');
    if (changeOfProcess.test(source) || stateOfProcess.test(source)) return true;
    for (const [, name = ''] of source.matchAll(fixtureImport)) {
      const found = resolveImport(name, path);
      if (found !== undefined) paths.add(found);
    }
  }
  return false;
}

/** Returns undefined for a wrong import, which the run of the file reports, and for one that is only part of a text. */
function resolveImport(name: string, importer: string): string | undefined {
  try {
    return createRequire(importer).resolve(name);
  } catch {
    return undefined;
  }
}
