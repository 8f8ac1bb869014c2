import { isProduct, type SourceTree } from './source-tree.ts';

/**
 * No file of the product imports itself through others. Imports of types count too, because a reader has to follow them
 * as well.
 */
export function checkCircles(tree: SourceTree): string[] {
  const problems: string[] = [];
  const finished = new Set<string>();
  const visit = (path: string, trail: readonly string[]): void => {
    if (finished.has(path)) return;
    if (trail.includes(path)) {
      const circle = [...trail.slice(trail.indexOf(path)), path].join(' → ');
      problems.push(`${circle}: a circle of imports; move what these files share to a file of its own`);
      return;
    }
    const targets = new Set(tree.get(path)?.imports.flatMap(({ target }) => target ?? []));
    for (const target of targets) visit(target, [...trail, path]);
    finished.add(path);
  };
  for (const path of tree.keys()) if (isProduct(path)) visit(path, []);
  return problems;
}
