/** Code of other projects that packages bring in a prebuilt form, so that the bundler does not see its origin. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Component } from './bill-of-materials.ts';
import type { InstalledPackage } from './bundled-packages.ts';

/** The version of `@graphql-yoga/render-graphiql` that `inGraphiql` describes. */
const describedGraphiql = '5.24.1';

/**
 * The page of GraphiQL is minified, and names few versions. The others are those of `@graphql-yoga/graphiql` 4.5.0 and
 * of the lock file of GraphQL Yoga's repository, or else the lowest that the dependent package allows.
 */
const inGraphiql = {
  '@floating-ui/core': '1.7.3',
  '@floating-ui/dom': '1.7.4',
  '@floating-ui/react': '0.26.28',
  '@floating-ui/react-dom': '2.1.6',
  '@floating-ui/utils': '0.2.10',
  '@graphiql/plugin-doc-explorer': '0.4.1',
  '@graphiql/plugin-explorer': '5.1.1',
  '@graphiql/plugin-history': '0.4.1',
  '@graphiql/react': '0.37.2',
  '@graphiql/toolkit': '0.11.3',
  '@graphql-tools/url-loader': '9.0.4',
  '@graphql-yoga/graphiql': '4.5.0',
  '@headlessui/react': '2.2.9',
  '@radix-ui/react-dialog': '1.1.15',
  '@radix-ui/react-dropdown-menu': '2.1.16',
  '@radix-ui/react-tooltip': '1.2.8',
  '@radix-ui/react-visually-hidden': '1.2.4',
  clsx: '1.2.1',
  dompurify: '3.1.7',
  entities: '4.4.0',
  'framer-motion': '12.23.24',
  'get-value': '3.0.1',
  graphiql: '5.2.0',
  'graphiql-explorer': '0.9.0',
  'graphql-ws': '6.0.6',
  'json-bigint-patch': '0.0.8',
  'jsonc-parser': '3.3.1',
  'linkify-it': '5.0.0',
  'markdown-it': '14.1.0',
  marked: '14.0.0',
  mdurl: '2.0.0',
  meros: '1.3.2',
  'punycode.js': '2.3.1',
  react: '19.2.0',
  'react-compiler-runtime': '19.1.0-rc.1',
  'react-dom': '19.2.0',
  scheduler: '0.27.0',
  'set-value': '4.1.0',
  'uc.micro': '2.1.0',
  zustand: '5.0.8',
};

/** GraphiQL's workers, with Monaco, name their sources by paths such as `.pnpm/@scope+name@1.2.3_peer@4.5.6/`. */
const pnpmPath = /node_modules\/\.pnpm\/(@?[^@/]+)@([^_/]+)/g;

/** Returns what is inside `owner`. Throws for a version of GraphiQL whose parts are not recorded. */
export function prebuiltPartsOf(owner: InstalledPackage): Component[] {
  if (owner.name === '@graphql-yoga/render-graphiql') return graphiqlParts(owner);
  if (owner.name === 'rapidoc') return rapidocParts(owner);
  if (owner.name === 'lmdb') return lmdbParts(owner);
  // As WebAssembly, which does not name its version.
  if (owner.name === 'undici') return [{ name: 'llhttp', license: 'MIT', isNative: true }];
  return [];
}

function graphiqlParts({ name, version, folder }: InstalledPackage): Component[] {
  if (version !== describedGraphiql) {
    throw new Error(`bin/package/prebuilt-parts.ts lists the parts of ${name} ${describedGraphiql}, not ${version}.`);
  }
  const paths = readFileSync(join(folder, 'esm/graphiql.js'), 'utf8').matchAll(pnpmPath);
  const named = [...paths].map(([, part = '', version]) => ({ name: part.replace('+', '/'), version }));
  return [...named, ...Object.entries(inGraphiql).map(([name, version]) => ({ name, version }))];
}

/** The file in which RapiDoc lists its parts, in lines such as `- lit 3.3.3 (BSD-3-Clause)`, and has their licences. */
export const rapidocNotices = 'dist/rapidoc-min.js.LICENSE.txt';

function rapidocParts({ folder }: InstalledPackage): Component[] {
  const lines = readFileSync(join(folder, rapidocNotices), 'utf8').matchAll(/^- (\S+) (\d\S*) \((.+)\)$/gm);
  return [...lines].map(([, name = '', version, license]) => ({ name, version, license }));
}

/** The C libraries in lmdb's native code. The package has their sources. */
function lmdbParts({ folder }: InstalledPackage): Component[] {
  const versionIn = (header: string): string => {
    const source = readFileSync(join(folder, 'dependencies', header), 'utf8');
    const numbers = source.matchAll(/^#define \w+_VERSION_(?:MAJOR|MINOR|PATCH|RELEASE)\s+(\d+)/gm);
    return [...numbers].map(([, number]) => number).join('.');
  };
  return [
    { name: 'liblmdb', version: versionIn('lmdb/libraries/liblmdb/lmdb.h'), license: 'OLDAP-2.8', isNative: true },
    { name: 'lz4', version: versionIn('lz4/lib/lz4.h'), license: 'BSD-2-Clause', isNative: true },
  ];
}
