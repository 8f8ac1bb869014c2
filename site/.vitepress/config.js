/** The manual as a site with search. Its pages are the Markdown files of the repository, as they are. */
import { cpSync, readFileSync, statSync } from 'node:fs';
import { join, posix } from 'node:path';
import { defineConfig } from 'vitepress';
import manifest from '../../package.json' with { type: 'json' };
import { checkSearch } from '../search/check.js';
import { searchOptions } from '../search/options.js';

const root = join(import.meta.dirname, '../..');
const engineFile = join(root, 'site/search/engine.js');
/** Files that pages link to and that are no pages, such as examples and schemas. The site has a copy of each. */
const linkedFiles = new Set();

export default defineConfig({
  title: 'Grapevine',
  description: manifest.description,
  head: [
    ['link', { rel: 'icon', type: 'image/svg+xml', href: '/logo.svg' }],
    ['style', {}, readFileSync(join(root, 'site/style.css'), 'utf8')],
  ],
  srcDir: root,
  srcExclude: ['bin/**', 'data/**', 'deployment/**', 'test/output/**'],
  outDir: join(root, 'site/dist'),
  cacheDir: join(root, 'site/node_modules/.cache'),
  rewrites: { 'site/home.md': 'index.md' },
  ignoreDeadLinks: 'localhostLinks',
  markdown: {
    // Pages write `<name>` as a placeholder, not as a tag.
    html: false,
    // Braces are text too.
    attrs: { disable: true },
    // GitHub's anchors, so that each link works in both places.
    anchor: {
      slugify: (heading) =>
        heading
          .toLowerCase()
          .replace(/[^\w -]/g, '')
          .replaceAll(' ', '-'),
    },
    config: adaptPages,
  },
  themeConfig: {
    logo: '/logo.svg',
    search: { provider: 'local', options: searchOptions },
    nav: [
      { text: 'Overview', link: '/README' },
      { text: 'Manual', link: '/docs/README' },
      { text: 'Architecture', link: '/ARCHITECTURE' },
      { text: 'Release notes', link: '/CHANGELOG' },
    ],
    sidebar: sidebar(),
    outline: [2, 3],
  },
  vite: {
    publicDir: join(root, 'site/public'),
    plugins: [
      { name: 'find-vue', enforce: 'pre', resolveId: findVue },
      { name: 'find-engine', enforce: 'pre', resolveId: findEngine, buildEnd: checkEngine },
    ],
  },
  async buildEnd({ outDir }) {
    for (const file of linkedFiles) cpSync(join(root, file), join(outDir, file), { recursive: true });
    await checkSearch(outDir);
  },
});

/**
 * The pages are outside this directory, where Vite would not find Vue. The code that renders them runs in this
 * directory.
 */
function findVue(id, _importer, { ssr }) {
  if (!/^vue(\/|$)/.test(id)) return undefined;
  return ssr ? { id, external: true } : this.resolve(id, import.meta.filename);
}

/** VitePress sends the functions of its options to the browser as text, so they could not import a stemmer. */
function findEngine(id, importer) {
  return id === 'minisearch' && importer.includes('VPLocalSearchBox') ? engineFile : undefined;
}

function checkEngine(error) {
  if (error === undefined && this.getModuleInfo(engineFile) === null) {
    throw new Error('The search box does not use search/engine.js. Adapt findEngine to this version of VitePress.');
  }
}

/** The sections of `docs/README.md`, each with the first link of every item. */
function sidebar() {
  const [, ...sections] = readFileSync(join(root, 'docs/README.md'), 'utf8').split(/^## /m);
  return sections.map((section) => ({
    text: section.slice(0, section.indexOf('\n')),
    collapsed: true,
    items: Array.from(section.matchAll(/^- \[(.+?)\]\((.+?)\.md\)/gm), ([, text, page]) => ({
      text,
      link: posix.join('/docs', page),
    })),
  }));
}

function adaptPages(markdown) {
  const { rules } = markdown.renderer;
  const { code_inline: code, link_open: link, text } = rules;
  // The one tag that pages use, for a second line in a table's cell.
  rules.text = (...parts) => text(...parts).replaceAll('&lt;br&gt;', '<br>');
  // Vue would read `{{ … }}` in code as an expression.
  rules.code_inline = (...parts) => code(...parts).replace('<code', '<code v-pre');
  rules.link_open = (tokens, index, options, page, renderer) => {
    const token = tokens[index];
    // The landing page is served one directory above its file.
    if (page.relativePath === 'index.md') token.attrSet('href', token.attrGet('href').replace(/^\.\.\//, ''));
    const [target] = token.attrGet('href').split('#');
    if (target === '' || /^[a-z]+:/.test(target)) return link(tokens, index, options, page, renderer);
    const file = posix.join(posix.dirname(page.relativePath), target);
    if (file.endsWith('.md')) return link(tokens, index, options, page, renderer);
    // Throws for a dead link.
    statSync(join(root, file));
    linkedFiles.add(file);
    return `<a href="/${file}" target="_blank">`;
  };
}
