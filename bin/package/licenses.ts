import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const packageFolder = /^\/.*\/node_modules\/(?:@[^/]+\/)?[^/]+/;
const licenseFile = /^(licen[cs]e|notice|copying)/i;

/** Writes `licenses.txt` to `dist`: the notices of the packages to which `bundledFiles` belong. Their licences require that copies include them. */
export function writeLicenses(dist: string, bundledFiles: readonly string[]): void {
  const folders = new Set(bundledFiles.flatMap((path) => packageFolder.exec(path) ?? []));
  const notices = new Set([...folders].map(noticeOf).sort());
  writeFileSync(join(dist, 'licenses.txt'), [...notices].join(`\n\n${'-'.repeat(80)}\n\n`));
}

function noticeOf(folder: string): string {
  const read = (name: string): string => readFileSync(join(folder, name), 'utf8').trim();
  const { name, version, license = 'see below' } = JSON.parse(read('package.json'));
  const files = readdirSync(folder).filter((file) => licenseFile.test(file));
  return [`${name} ${version} (${license})`, ...files.map(read)].join('\n\n');
}
