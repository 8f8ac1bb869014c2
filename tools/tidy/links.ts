import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { SourceFile, SourceTree } from './source-tree.ts';

/** This README's links are relative to the library's package, whose test checks them. */
const libraryReadme = 'bin/package/library-readme.md';
const codeBlock = /^ *```.*?^ *```$/gms;
/** A link in a page that has no scheme. */
const relativeLink = /\]\((?![a-z]+:)([^)\s]+)\)/g;
/** A page of the manual as code, messages and alerts name it. */
const namedPage = /\b((?:cluster-node\/)?docs\/[\w/-]+\.md(?:#[\w-]+)?)/g;

/** Every link leads to a file below `root`, and every anchor to a heading. Skips this rule's own examples. */
export function checkLinks(tree: SourceTree, root: string): string[] {
  const problems: string[] = [];
  for (const file of tree.values()) {
    if (file.path.startsWith('tools/tidy') || file.path === libraryReadme) continue;
    for (const link of linksOf(file)) {
      const [path = '', anchor] = link.split('#');
      const page = path.endsWith('.md') ? tree.get(path) : undefined;
      if (!tree.has(path) && !existsSync(join(root, path))) {
        problems.push(`${file.path}: ${path} does not exist; correct the link`);
      } else if (page !== undefined && anchor !== undefined && !anchorsOf(page).includes(anchor)) {
        problems.push(`${file.path}: ${path} has no heading #${anchor}; correct the link`);
      }
    }
  }
  return problems;
}

/** The pages in the package link only to files that it has too. */
export function checkPackageLinks(tree: SourceTree): string[] {
  const { files }: { readonly files: readonly string[] } = JSON.parse(tree.get('package.json')?.text ?? '');
  const isBelow = (path: string, entry: string): boolean => `${path}/`.startsWith(`${entry}/`);
  // npm always adds the first two. An entry that begins with "!" excludes files.
  const isPacked = (path: string): boolean =>
    ['README.md', 'LICENSE', ...files].some((entry) => isBelow(path, entry)) &&
    !files.some((entry) => isBelow(`!${path}`, entry));
  const pages = [...tree.values()].filter(({ path }) => path.endsWith('.md') && isPacked(path));
  return pages.flatMap((page) =>
    linksOf(page)
      .filter((link) => !isPacked(link.replace(/#.*/, '')))
      .map(
        (link) =>
          `${page.path}: the package lacks ${link}; name it without a link, or add it to "files" in package.json`,
      ),
  );
}

/** Returns the targets, relative to the root. */
function linksOf({ path, text }: SourceFile): string[] {
  if (!path.endsWith('.md')) return [...text.matchAll(namedPage)].map(([, link = '']) => link);
  const links = [...text.replace(codeBlock, '').matchAll(relativeLink)];
  return links.map(([, link = '']) => (link.startsWith('#') ? path + link : join(dirname(path), link)));
}

/** Returns the anchor that GitHub makes of a heading. */
export function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\w -]/g, '')
    .replaceAll(' ', '-');
}

/** Returns the anchors of a page's headings. GitHub numbers those that occur again. */
function anchorsOf({ text }: SourceFile): string[] {
  const headings = [...text.replace(codeBlock, '').matchAll(/^#+ (.*)$/gm)];
  const names = headings.map(([, heading = '']) => anchorOf(heading));
  return names.map((name, index) => {
    const earlier = names.slice(0, index).filter((other) => other === name).length;
    return name + (earlier === 0 ? '' : `-${earlier}`);
  });
}
