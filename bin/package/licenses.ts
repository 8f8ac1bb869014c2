import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { InstalledPackage } from './bundled-packages.ts';
import { rapidocNotices } from './prebuilt-parts.ts';

const licenseFile = /^(licen[cs]e|notice|copying)/i;

/**
 * Writes `licenses.txt` to `dist`: the notices of the bundled packages. Their licences require that copies include
 * them.
 */
export function writeLicenses(dist: string, packages: readonly InstalledPackage[]): void {
  const notices = new Set(packages.map(noticeOf).sort());
  writeFileSync(join(dist, 'licenses.txt'), [...notices].join(`\n\n${'-'.repeat(80)}\n\n`));
}

function noticeOf({ name, version, license = 'see below', folder }: InstalledPackage): string {
  const read = (file: string): string => readFileSync(join(folder, file), 'utf8').trim();
  const files = readdirSync(folder).filter((file) => licenseFile.test(file));
  if (name === 'rapidoc') files.push(rapidocNotices);
  return [`${name} ${version} (${license})`, ...files.map(read)].join('\n\n');
}
