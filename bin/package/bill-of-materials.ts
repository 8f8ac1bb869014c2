import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { NpmPackage } from './bundled-packages.ts';

export interface Component {
  readonly name: string;
  readonly version?: string | undefined;
  /** An SPDX expression. */
  readonly license?: string | undefined;
  /** A native library or a font, which is no npm package. */
  readonly isGeneric?: boolean;
  /** Has its licence files. */
  readonly folder?: string;
  /** Its licence text, if it has no directory. */
  readonly notice?: string;
}

/**
 * Writes `sbom.cdx.json` to `dist`, in the format CycloneDX 1.6. `npm audit` does not see packages that are bundled, so
 * scanners of vulnerabilities need this list. It has no time and no serial number: equal sources give equal files.
 */
export function writeBillOfMaterials(dist: string, product: NpmPackage, bundled: readonly Component[]): void {
  const byUrl = new Map(bundled.map(componentOf).map((component) => [component.purl, component]));
  const components = [...byUrl.values()].sort((a, b) => (a.purl < b.purl ? -1 : 1));
  const metadata = { component: componentOf(product) };
  const bill = { bomFormat: 'CycloneDX', specVersion: '1.6', version: 1, metadata, components };
  writeFileSync(join(dist, 'sbom.cdx.json'), `${JSON.stringify(bill, undefined, 2)}\n`);
}

function componentOf({ name, version, license, isGeneric }: Component) {
  return {
    type: 'library',
    name,
    version,
    purl: `pkg:${isGeneric ? 'generic' : 'npm'}/${encodeURI(name).replace('@', '%40')}${version === undefined ? '' : `@${version}`}`,
    ...(license !== undefined && { licenses: [{ expression: license }] }),
  };
}
