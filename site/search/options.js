/** What the index of the site's search contains. VitePress builds it, with one document for each section of a page. */
import { globSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { indexOptions } from './engine.js';

const root = join(import.meta.dirname, '../..');

/** The manual's index has a line about each page, which often says it in other words than the page. */
const summaries = new Map(
  Array.from(
    readFileSync(join(root, 'docs/README.md'), 'utf8').matchAll(/^- \[.+?\]\((.+?)\.md\): (.*)/gm),
    ([, page, summary]) => [`/docs/${page}.html`, summary],
  ),
);
/** The texts of the links to a section describe it too. */
const links = Map.groupBy(globSync('docs/*/**/*.md', { cwd: root }).flatMap(linksIn), ({ target }) => target);

export const searchOptions = {
  _render: renderForSearch,
  miniSearch: { options: { ...indexOptions, extractField } },
};

function linksIn(page) {
  const found = readFileSync(join(root, page), 'utf8').matchAll(/\[([^\]]+)\]\(([\w./-]+)\.md(#[\w-]+)?\)/g);
  return Array.from(found, ([, text, path, anchor = '']) => ({
    text,
    target: `${posix.join('/', page, '..', path)}.html${anchor}`,
  }));
}

function linkTextsOf(address) {
  const texts = links.get(address)?.map(({ text }) => text);
  return texts && [...new Set(texts)].join('. ');
}

/** Leaves out decisions, the READMEs of packages, and pages that only lead to others. */
function renderForSearch(source, page, markdown) {
  const path = page.relativePath;
  if (!/^(docs\/(?!decisions\/|README)|[A-Z-]+\.md$)/.test(path) || source.startsWith('# Moved\n')) return '';
  return markdown.render(source, page);
}

/** What is said about a whole page counts for its first section. */
function extractField(section, field) {
  const address = section.titles.length === 0 ? section.id.split('#')[0] : section.id;
  if (field === 'summary') return summaries.get(address);
  if (field === 'links') return linkTextsOf(address);
  if (field === 'firstParagraph') return section.text.trim().split('\n')[0];
  return section[field];
}
