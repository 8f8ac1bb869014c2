import { printable } from './printable.ts';

const gap = '  ';

/**
 * Returns rows in aligned columns; the first row is the heading. Lines longer than `width` are truncated with an
 * ellipsis, so that a narrow terminal shows the first columns. The first column is always complete, because its names
 * are arguments of other commands. Without a width, nothing is truncated. Each row takes one line, whatever its cells
 * contain, and control characters are escaped.
 */
export function table(cells: readonly (readonly string[])[], width: number | undefined): string {
  const rows = cells.map((row) => row.map((cell) => printable(cell.replace(/\s*\n\s*/g, ' '))));
  const columns = Math.max(0, ...rows.map((row) => row.length));
  const widths = Array.from({ length: columns }, (_, column) =>
    Math.max(...rows.map((row) => row[column]?.length ?? 0)),
  );
  const lines = rows.map((row) =>
    row
      .map((cell, column) => cell.padEnd(widths[column] ?? 0))
      .join(gap)
      .trimEnd(),
  );
  return lines.map((line) => truncate(line, width && Math.max(width, (widths[0] ?? 0) + gap.length))).join('\n');
}

function truncate(line: string, width: number | undefined): string {
  return width === undefined || line.length <= width ? line : `${line.slice(0, Math.max(width - 1, 0))}…`;
}
