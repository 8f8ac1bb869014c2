import { dirname, join, relative, resolve } from 'node:path';
import { rolldown } from 'rolldown';

const root = join(import.meta.dirname, '../..');

export interface BundleOptions {
  /** Source files by the names of their output files, without extensions. */
  readonly entries: Readonly<Record<string, string>>;
  /** Packages that stay imports. */
  readonly peers?: readonly string[];
  /** Sources that stay imports, with the specifier by which each is imported. */
  readonly imported?: Readonly<Record<string, string>>;
  readonly dir: string;
  readonly platform: 'node' | 'neutral';
  /** Default: `esm`. Files in CommonJS end in `.cjs`. */
  readonly format?: 'esm' | 'cjs';
  /** Name pattern of files with code that several entries use. */
  readonly shared: string;
  /**
   * Writes source maps. They name each source by its path in the repository, and contain its text only if `sources` is
   * chosen.
   */
  readonly maps?: 'positions' | 'sources';
  /** Expressions that replace global names. */
  readonly define?: Readonly<Record<string, string>>;
  /** Returns the code of a source that finds other files relative to itself, so that it still does in the bundle. */
  readonly relocate?: (code: string, path: string) => string;
}

/**
 * Bundles sources of this repository with their libraries, and returns the paths of all files that went in. Throws if
 * rolldown has a warning.
 */
export async function bundle({
  entries,
  dir,
  platform,
  format = 'esm',
  shared,
  maps,
  define = {},
  relocate,
  peers = [],
  imported = {},
}: BundleOptions): Promise<string[]> {
  await using build = await rolldown({
    input: { ...entries },
    transform: { define: { ...define } },
    platform,
    // Hooks work only with the application's own copy.
    external: ['react', ...peers],
    resolve: { alias: { 'node-gyp-build-optional-packages': join(import.meta.dirname, './lmdb-addon.ts') } },
    plugins: [
      {
        name: 'imported',
        resolveId: (source, importer = '') => {
          const id = imported[resolve(dirname(importer), source)];
          return id === undefined ? null : { id, external: true };
        },
      },
      {
        name: 'relocate',
        transform: (code, path) => {
          if (relocate === undefined || path.includes('node_modules') || !code.includes('import.meta.')) return;
          // Keeps the source map as it is: no line moves.
          return { code: relocate(code, path), map: null };
        },
      },
    ],
    onLog: (level, log) => {
      // A library of lmdb calls `eval`, which `load-lmdb.ts` replaces meanwhile.
      if (level === 'warn' && log.code !== 'EVAL') throw new Error(`${Object.values(entries)}: ${log.message}`);
    },
  });
  const { output } = await build.write({
    dir,
    format,
    entryFileNames: format === 'esm' ? '[name].js' : '[name].cjs',
    // Jest runs CommonJS without support for `import()`.
    dynamicImportInCjs: false,
    chunkFileNames: shared,
    sourcemap: maps !== undefined,
    sourcemapExcludeSources: maps !== 'sources',
    sourcemapPathTransform: (source, map) => relative(root, resolve(dirname(map), source)),
    // Keeps licences.
    comments: { legal: true, annotation: false, jsdoc: false },
    // A single character beyond Latin-1 would make the engine use two bytes for each character of a file.
    charset: 'ascii',
  });
  return output.flatMap((file) => (file.type === 'chunk' ? file.moduleIds : []));
}
