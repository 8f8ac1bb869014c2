import { execFileSync } from 'node:child_process';
import type { SourceTree } from '../tidy/source-tree.ts';

/** Returns the files that differ from where the branch has left `main`, including those that git does not know yet. */
export function changedFiles(root: string): string[] {
  const git = (...args: string[]): string[] =>
    execFileSync('git', [...args, '-z'], { cwd: root, encoding: 'utf8' }).split('\0');
  const changed = git('diff', '--name-only', '--no-renames', '--merge-base', 'main');
  return [...changed, ...git('ls-files', '--others', '--exclude-standard')].filter((path) => path !== '');
}

/** Returns the `changed` files, and all that import one of them, also through other files. Types do not count. */
export function affectedFiles(tree: SourceTree, changed: readonly string[]): Set<string> {
  const imports = [...tree.values()].flatMap(({ path, imports }) =>
    imports.filter(({ isType }) => !isType).map(({ target }) => ({ path, target })),
  );
  const importers = Map.groupBy(imports, ({ target }) => target);
  // A set visits what is added to it during the loop.
  const affected = new Set(changed);
  for (const file of affected) for (const { path } of importers.get(file) ?? []) affected.add(path);
  return affected;
}
