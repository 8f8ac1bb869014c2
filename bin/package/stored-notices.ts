import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Returns the licence texts in a file of `notices/` by their headings. Each of its sections has one heading on a line
 * for everything that the text covers, an empty line, and the text. A line of 100 `=` separates the sections.
 */
export function storedNotices(file: string): Map<string, string> {
  const sections = readFileSync(join(import.meta.dirname, 'notices', file), 'utf8').split(/\n\n={100}\n\n/);
  return new Map(
    sections.flatMap((section) => {
      const end = section.indexOf('\n\n');
      const headings = section.slice(0, end).split('\n');
      return headings.map((heading) => [heading, section.slice(end).trim()] as const);
    }),
  );
}
