import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Component } from './bill-of-materials.ts';
import { storedNotices } from './stored-notices.ts';

const licenseFile = /^(licen[cs]e|notice|copying|copyright)/i;
/** The texts of projects that publish no licence file, by the start of their packages' names. */
const withoutFile = storedNotices('without-file.txt');

/**
 * Writes `licenses.txt` to `dist`: the notices of what is bundled. Their licences require that copies include them, so
 * this throws if one is missing.
 */
export function writeLicenses(dist: string, components: readonly Component[]): void {
  const notices = new Set(components.map(noticeOf).sort());
  writeFileSync(join(dist, 'licenses.txt'), [...notices].join(`\n\n${'-'.repeat(80)}\n\n`));
}

function noticeOf({ name, version, license = 'see below', folder, notice }: Component): string {
  const stored = notice ?? withoutFile.entries().find(([start]) => name.startsWith(start))?.[1];
  const text = (folder && licensesIn(folder)) || stored;
  if (text === undefined)
    throw new Error(`${name} has no licence file; add its text to bin/package/notices/without-file.txt.`);
  return `${name}${version === undefined ? '' : ` ${version}`} (${license})\n\n${text}`;
}

function licensesIn(folder: string): string {
  const files = readdirSync(folder).filter((file) => licenseFile.test(file));
  return files.map((file) => readFileSync(join(folder, file), 'utf8').trim()).join('\n\n');
}
