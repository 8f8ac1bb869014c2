/** The parts of GitHub's Markdown that the generated pages use. */

export function code(text: string): string {
  return text.includes('`') ? `\`\` ${text} \`\`` : `\`${text}\``;
}

/** Returns nothing for empty text. */
export function codeBlock(language: string, text: string): string {
  return text === '' ? '' : `\`\`\`${language}\n${text}\n\`\`\``;
}

/**
 * Escapes what Markdown would take for emphasis or HTML in plain text, such as `rooms/*` and `<key>`. Leaves code as it
 * is.
 */
export function prose(text: string): string {
  return text.replace(/```[\s\S]*?```|`[^`]*`|[*<]/g, (found) => (found.length === 1 ? `\\${found}` : found));
}

/** Leaves out columns without content, and returns nothing for a table without rows. */
export function table(columns: readonly string[], rows: readonly (readonly string[])[]): string {
  if (rows.length === 0) return '';
  const cellOf = (text: string): string => text.replaceAll('|', '\\|').replace(/\s*\n\s*/g, ' ');
  const isUsed = (_: string, index: number): boolean => rows.some((row) => row[index] !== '');
  const lineOf = (cells: readonly string[]): string => `| ${cells.filter(isUsed).map(cellOf).join(' | ')} |`;
  return [columns, columns.map(() => '---'), ...rows].map(lineOf).join('\n');
}

/** A link to a heading of the same page. */
export function linkTo(heading: string, text: string): string {
  const anchor = heading.toLowerCase().replace(/[^\w -]/g, '');
  return `[${text}](#${anchor.replaceAll(' ', '-')})`;
}

/** Returns "a, b and c". */
export function listOf(items: Iterable<string>): string {
  return new Intl.ListFormat('en-GB').format(items);
}

/** Joins the blocks that are not empty. */
export function blocks(...parts: readonly string[]): string {
  return parts.filter((part) => part !== '').join('\n\n');
}
