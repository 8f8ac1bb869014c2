import { readFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import { listProjectFiles } from './project-files.ts';

export interface Import {
  /** As in the source. */
  readonly specifier: string;
  /** Counted from 1. */
  readonly line: number;
  /** True for `import type`, which does not exist at run time. */
  readonly isType: boolean;
  /** The imported file, relative to the root; undefined for packages and Node's modules. */
  readonly target: string | undefined;
}

export interface SourceFile {
  /** Relative to the root. */
  readonly path: string;
  readonly text: string;
  /** The lines of the text with blanked comments, so that rules apply only to code. */
  readonly code: readonly string[];
  readonly imports: readonly Import[];
}

/** All text files of the project by path. */
export type SourceTree = ReadonlyMap<string, SourceFile>;

const program = /\.(tsx?|js)$/;
const text = /\.(tsx?|js|json|md|ya?ml|html|css|graphql|sh)$|^\.ci\/run$|^\.npmrc$|^LICENSE$/;

export function readSourceTree(root: string): SourceTree {
  const paths = listProjectFiles(root).filter((path) => text.test(path));
  return makeSourceTree(Object.fromEntries(paths.map((path) => [path, readFileSync(join(root, path), 'utf8')])));
}

export function makeSourceTree(files: Readonly<Record<string, string>>): SourceTree {
  const paths = new Set(Object.keys(files));
  return new Map(Object.entries(files).map(([path, content]) => [path, sourceFile(path, content, paths)]));
}

/** Returns the top folder of a file, such as `gateway`, `test` or `bin`. */
export function workspaceOf(path: string): string {
  return path.split('/', 1)[0] ?? path;
}

/** Whether a file is code of the running system, not of tests. */
export function isProduct(path: string): boolean {
  return /^[\w-]+\/(console\/)?src\/.*\.tsx?$/.test(path) && !/\.(test|fixture)\.ts$/.test(path);
}

function sourceFile(path: string, content: string, paths: ReadonlySet<string>): SourceFile {
  if (!program.test(path)) return { path, text: content, code: [], imports: [] };
  const code = blankComments(content);
  return { path, text: content, code: code.split('\n'), imports: importsOf(path, code, paths) };
}

/**
 * Replaces comments by spaces and keeps line numbers. Relies on formatted code, where a comment follows a space or
 * begins its line.
 */
function blankComments(content: string): string {
  return content
    .replace(/(^|\s)\/\*.*?\*\//gs, (comment) => comment.replace(/[^\n]/g, ' '))
    .replace(/(^|\s)\/\/.*$/gm, '$1');
}

const importPattern = /^\s*(?:import|export)\s+(type\s)?(?:[\w*{}\s,$]+?\sfrom\s+)?'([^']+)'|\bimport\('([^']+)'\)/gm;

function importsOf(path: string, code: string, paths: ReadonlySet<string>): Import[] {
  return [...code.matchAll(importPattern)].map((match) => {
    const specifier = match[2] ?? match[3] ?? '';
    return {
      specifier,
      line: code.slice(0, match.index + match[0].search(/\S/)).split('\n').length,
      isType: match[1] !== undefined,
      target: targetOf(path, specifier, paths),
    };
  });
}

function targetOf(path: string, specifier: string, paths: ReadonlySet<string>): string | undefined {
  const [, workspace, rest] = /^@grapevine\/([\w-]+)\/(.+)$/.exec(specifier) ?? [];
  if (workspace === 'test') return `test/${rest}`;
  if (workspace !== undefined) return `${workspace}/src/${rest}`;
  if (!specifier.startsWith('.')) return undefined;
  const target = normalize(join(dirname(path), specifier));
  return paths.has(target) ? target : undefined;
}
