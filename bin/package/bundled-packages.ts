import { readFileSync } from 'node:fs';
import { join } from 'node:path';

export interface NpmPackage {
  readonly name: string;
  readonly version: string;
  /** An SPDX expression, if the package states one. */
  readonly license?: string | undefined;
}

export interface InstalledPackage extends NpmPackage {
  readonly folder: string;
}

const packageFolder = /^\/.*\/node_modules\/(?:@[^/]+\/)?[^/]+/;

/** Returns the packages to which `bundledFiles` belong. */
export function packagesOf(bundledFiles: readonly string[]): InstalledPackage[] {
  const directories = new Set(bundledFiles.flatMap((path) => packageFolder.exec(path) ?? []));
  return [...directories].map((folder) => {
    const { name, version, license } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
    return { name, version, license, folder };
  });
}

/** Returns the packages in the built console. Vite lists them in headings such as `## preact - 10.0.0 (MIT)`. */
export function packagesOfConsole(built: string): NpmPackage[] {
  const headings = readFileSync(join(built, 'licenses.txt'), 'utf8').matchAll(/^## (\S+) - (\d\S*)(?: \((.+)\))?$/gm);
  return [...headings].map(([, name = '', version = '', license]) => ({ name, version, license }));
}
