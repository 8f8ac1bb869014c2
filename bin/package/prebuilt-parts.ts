/** Code of other projects that packages bring in a prebuilt form, so that the bundler does not see its origin. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Component } from './bill-of-materials.ts';
import type { InstalledPackage } from './bundled-packages.ts';
import { storedNotices } from './stored-notices.ts';

/**
 * The version of `@graphql-yoga/render-graphiql` that `notices/graphiql*.txt` describe. Its page is minified, so they
 * list the packages for browsers that `@graphql-yoga/graphiql` and Monaco depend on. Their versions are those that npm
 * installs with `--before=2026-05-20T12:00Z`, when GraphQL Yoga renewed its lock file. It renewed a part later: use
 * `--before=2026-10-23T04:00Z` for `markdown-it`, `linkify-it` and what `@graphql-tools/url-loader` depends on. The
 * page has the code of `@graphql-tools/executor` 4.1.5, although npm chooses 2. The version of `executor-legacy-ws` is
 * an estimate. To find what an upgrade changes, compare the property names in both pages. The fonts name their own
 * versions.
 */
const describedGraphiql = '6.2.0';

/** Returns what is inside `owner`. Throws for a version of GraphiQL whose parts are not recorded. */
export function prebuiltPartsOf(owner: InstalledPackage): Component[] {
  if (owner.name === '@graphql-yoga/render-graphiql') return graphiqlParts(owner);
  if (owner.name === 'rapidoc') return rapidocParts(owner);
  if (owner.name === 'lmdb') return lmdbParts(owner);
  if (owner.name === 'undici') return undiciParts(owner);
  return [];
}

function graphiqlParts({ name, version }: InstalledPackage): Component[] {
  if (version !== describedGraphiql) {
    throw new Error(`bin/package/notices/ lists the parts of ${name} ${describedGraphiql}, not ${version}.`);
  }
  const partsIn = (file: string, isGeneric: boolean): Component[] =>
    Array.from(storedNotices(file), ([heading, notice]) => {
      const [, name = heading, version, license] = /^(.+) (\d\S*) \((.+)\)$/.exec(heading) ?? [];
      return { name, version, license, notice, isGeneric };
    });
  return [...partsIn('graphiql.txt', false), ...partsIn('graphiql-fonts.txt', true)];
}

/** As WebAssembly, which does not name its version. */
function undiciParts({ folder }: InstalledPackage): Component[] {
  const milo = { name: 'milo', license: 'ISC', folder: join(folder, 'lib/milo'), isGeneric: true };
  return [{ name: 'llhttp', license: 'MIT', isGeneric: true }, milo];
}

/** RapiDoc has a section for each part, with its name, version, licence and address above the licence's text. */
function rapidocParts({ folder }: InstalledPackage): Component[] {
  const sections = readFileSync(join(folder, 'dist/rapidoc-min.js.LICENSE.txt'), 'utf8').split(/^={72}$/m);
  return sections.flatMap((section) => {
    const [, name, version, license, notice = ''] =
      /^\s*(\S+) (\S+)\nLicense: (.+?)\n.*?-{72}\n(.+)/s.exec(section) ?? [];
    return name === undefined ? [] : { name, version, license, notice: notice.trim() };
  });
}

/** The C libraries in lmdb's native code. The package has their sources. */
function lmdbParts({ folder }: InstalledPackage): Component[] {
  const partOf = (name: string, license: string, path: string): Component => {
    const header = join(folder, 'dependencies', path);
    const numbers = readFileSync(header, 'utf8').matchAll(
      /^#define \w+_VERSION_(?:MAJOR|MINOR|PATCH|RELEASE)\s+(\d+)/gm,
    );
    const version = [...numbers].map(([, number]) => number).join('.');
    return { name, version, license, folder: dirname(header), isGeneric: true };
  };
  return [
    partOf('liblmdb', 'OLDAP-2.8', 'lmdb/libraries/liblmdb/lmdb.h'),
    partOf('lz4', 'BSD-2-Clause', 'lz4/lib/lz4.h'),
  ];
}
