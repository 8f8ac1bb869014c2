import { existsSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';

export interface NamedFile {
  readonly option: string;
  readonly path: string;
}

/** The name of every option with the path of a file ends with `File`, except for the `path` of a source. */
export function isFileOption(name: string): boolean {
  return /^[a-z][A-Za-z]*File$/.test(name);
}

/** Returns the files that `options` name, including the files of sources with `kind: file`. */
export function namedFiles(options: unknown, names: readonly string[] = []): NamedFile[] {
  if (typeof options !== 'object' || options === null) return [];
  const isFileSource = 'kind' in options && options.kind === 'file';
  return Object.entries(options).flatMap(([name, member]: [string, unknown]) => {
    if (typeof member !== 'string') return namedFiles(member, [...names, name]);
    const isFile = isFileOption(name) || (isFileSource && name === 'path');
    return isFile ? [{ option: [...names, name].join('.'), path: member }] : [];
  });
}

/** Returns the files that `options` name and this process cannot find. */
export function missingFiles(options: unknown): NamedFile[] {
  return namedFiles(options).filter(({ path }) => !existsSync(path));
}

/** Says what to do if a missing file is beside the configuration file; undefined if the file is not there either. */
export function describeMisplaced({ option, path }: NamedFile, configFile: string | undefined): string | undefined {
  if (configFile === undefined) return undefined;
  const directory = dirname(configFile);
  if (!existsSync(resolve(directory, path))) return undefined;
  const alternative = basename(configFile) === 'grapevine.yaml' ? `, or start services with --config ${directory}` : '';
  return `${option}: ${path} is in ${directory}, but paths are relative to the working directory. Change to that directory${alternative}.`;
}
