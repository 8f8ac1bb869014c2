import { defineConfig, type Plugin } from 'vite';
import { runbooksPage } from './runbooks-page.ts';

const runbooks: Plugin = {
  name: 'runbooks',
  // The style sheets must exist first.
  enforce: 'post',
  async generateBundle(_options, bundle) {
    const path = `${this.environment.config.root}/../../docs/reference/runbooks.md`;
    const styleSheets = Object.keys(bundle).filter((file) => file.endsWith('.css'));
    const source = runbooksPage(await this.fs.readFile(path, { encoding: 'utf8' }), styleSheets);
    this.emitFile({ type: 'asset', fileName: 'runbooks.html', source });
  },
};

/** How the set-up builds the page; bff-web serves what comes out from `dist`. */
export default defineConfig({
  // Paths relative to the page: it works under whatever prefix a gateway serves it.
  base: './',
  plugins: [runbooks],
  oxc: { jsx: { runtime: 'automatic', importSource: 'preact' } },
  build: {
    target: 'es2023',
    // The page's policy allows no `data:` fonts or scripts, and a separate file can be cached for good.
    assetsInlineLimit: 0,
    modulePreload: false,
    license: { fileName: 'licenses.txt' },
  },
});
