import { isProduct, type SourceTree } from './source-tree.ts';

/** File names that do not describe the content. */
const emptyNames =
  /(^|[/._-])(utils?|helpers?|common|misc|stuff)\.(ts|js)$|(^|\/)index\.(ts|js)$|\/(utils?|helpers?|common)\//;

export function checkFileNames(tree: SourceTree): string[] {
  return [...tree.keys()]
    .filter((path) => emptyNames.test(path))
    .map((path) => `${path}: this name does not describe the content; name the file after its job`);
}

/** Every file is used by another one. Tests beside the source do not count, because they would keep unused code. */
export function checkDeadFiles(tree: SourceTree): string[] {
  const used = new Set<string>();
  for (const file of tree.values()) {
    const isTest = /^[\w-]+\/(?:console\/)?src\/.*\.test\.ts$/.test(file.path);
    for (const { target } of file.imports) {
      if (target !== undefined && !(isTest && isProduct(target))) used.add(target);
    }
  }
  return [...tree.keys()]
    .filter((path) => /\.tsx?$/.test(path) && !/\.test\.ts$/.test(path) && !used.has(path))
    .filter((path) => !isStarted(path, tree))
    .map((path) => `${path}: nothing uses it; remove it`);
}

/**
 * Whether the file is a program that is started instead of imported: from a script in package.json, as a program of the
 * package, by its path in another file, or by hand.
 */
function isStarted(path: string, tree: SourceTree): boolean {
  const name = path.split('/').at(-1) ?? path;
  if (/^main\.tsx?$/.test(name)) return true;
  // Next.js finds these by their names.
  if (/^docs\/examples\/board\/app\/(.*\/)?(page|layout|route)\.tsx?$/.test(path)) return true;
  if (tree.get('bin/package/program-entries.ts')?.text.includes(`'${path.replace(/\.ts$/, '')}'`)) return true;
  return [...tree.values()].some((other) => {
    const imports = other.imports.filter(({ specifier }) => specifier.endsWith(`/${name}`)).length;
    return other.path !== path && other.text.split(`/${name}`).length - 1 > imports;
  });
}
