import type { SourceTree } from './source-tree.ts';

/** The width of code in biome.json. The formatter does not wrap comments. */
const maxColumns = 120;

/** A line that begins with a comment. `//bin/sh` is a command for the shell, and cannot be wrapped. */
const commentLine = /^\s*(\/\*|\* |\/\/ )/;

export function checkCommentWidth(tree: SourceTree): string[] {
  const problems: string[] = [];
  for (const { path, text } of tree.values()) {
    if (!/\.(tsx?|js)$/.test(path) || path.includes('/generated/')) continue;
    for (const [index, line] of text.split('\n').entries()) {
      if (line.length <= maxColumns || !commentLine.test(line)) continue;
      problems.push(`${path}:${index + 1}: a comment has ${line.length} columns; wrap it at ${maxColumns}`);
    }
  }
  return problems;
}
