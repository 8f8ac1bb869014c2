/** The sites and paths that every server has. There are few names, so that generated routes often overlap. */

/** The segments of a canonical path. A folder has no final empty segment. */
export type Path = readonly string[];

/** What a server did: with which method, to which path of which site. */
export interface Resource {
  readonly site: string;
  readonly path: Path;
  readonly method: string;
}

/** The site for every `Host` that names no other one, such as the server's own address. */
export const defaultSite = 'www.example';
export const namedSites = ['admin.example', 'shop.example'];
export const sites = [defaultSite, ...namedSites];

export const sections = ['users', 'admin', 'files'];
const items = ['ada', 'apiKeys'];
const documents = ['orders', 'notes.txt'];

const itemFolders = sections.flatMap((section) => items.map((item) => [section, item]));

/** Each folder comes after its parent. */
export const folders: readonly Path[] = [[], ...sections.map((section) => [section]), ...itemFolders];
export const files: readonly Path[] = [
  ['status'],
  ...sections.map((section) => [section, 'summary']),
  ...itemFolders.flatMap((folder) => documents.map((document) => [...folder, document])),
];
export const allPaths = [...folders, ...files];

export function pathsBelow(folder: Path): readonly Path[] {
  return allPaths.filter((path) => path.length > folder.length && folder.every((name, index) => name === path[index]));
}

export function textOf(path: Path): string {
  return `/${path.join('/')}`;
}

/** Splits at slashes, and decodes nothing. */
export function segmentsOf(text: string): Path {
  return text.split('/').filter((segment) => segment !== '');
}
