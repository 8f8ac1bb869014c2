import { mkdirSync, readdirSync, readFileSync, rmdirSync, statSync, unlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { files, folders, type Path, segmentsOf, sites, textOf } from '../site-map.ts';

/** The content of each file by its path, and `null` for each folder. */
type Entries = ReadonlyMap<string, string | null>;

/** Each file contains its own path, so that every copy is a change. */
const original: Entries = new Map([
  ...folders.map((path) => [textOf(path), null] as const),
  ...files.map((path) => [textOf(path), textOf(path)] as const),
]);

/** The site map as files, in a folder for each site. */
export class SiteFolder {
  readonly path: string;

  constructor(parent: string) {
    this.path = join(parent, 'sites');
    for (const site of sites) this.#create(site, [...original.keys()]);
  }

  /** Restores a site. Returns the file or folder that holds all changes, apart from those within `served`. */
  undoChanges(site: string, served: Path | undefined): Path | undefined {
    const found = this.#read(site);
    const names = new Set([...original.keys(), ...found.keys()]);
    const changed = [...names].filter((name) => found.get(name) !== original.get(name));
    // In reverse order, each folder is empty when its turn comes.
    for (const [name, content] of [...found].reverse()) {
      if (content === original.get(name)) continue;
      (content === null ? rmdirSync : unlinkSync)(this.#fileOf(site, name));
    }
    this.#create(site, changed);
    // nginx creates the missing parents of what it writes. The target is then the file, and not its new folder.
    const isNewParent = (name: string): boolean =>
      !original.has(name) && changed.some((other) => other.startsWith(`${name}/`));
    const others = changed
      .filter((name) => !isNewParent(name))
      .map(segmentsOf)
      .filter((path) => served === undefined || !beginsWith(path, served));
    return others.length === 0 ? undefined : others.reduce(commonBeginning);
  }

  #create(site: string, names: readonly string[]): void {
    for (const name of names) {
      const content = original.get(name);
      if (content === null) mkdirSync(this.#fileOf(site, name), { recursive: true });
      else if (content !== undefined) writeFileSync(this.#fileOf(site, name), content);
    }
  }

  #read(site: string): Entries {
    const entries = new Map<string, string | null>();
    const visit = (name: string, isFolder: boolean): void => {
      const file = this.#fileOf(site, name);
      entries.set(name, isFolder ? null : readFileSync(file, 'utf8'));
      for (const entry of isFolder ? readdirSync(file, { encoding: 'latin1', withFileTypes: true }) : []) {
        visit(join(name, entry.name), entry.isDirectory());
      }
    };
    // A request can remove or replace even the site's own folder.
    const root = statSync(this.#fileOf(site, '/'), { throwIfNoEntry: false });
    if (root !== undefined) visit('/', root.isDirectory());
    return entries;
  }

  /** Names have one character for each byte, because a server can create a file whose name is not UTF-8. */
  #fileOf(site: string, name: string): Buffer {
    return Buffer.concat([Buffer.from(join(this.path, site)), Buffer.from(name === '/' ? '' : name, 'latin1')]);
  }
}

function beginsWith(path: Path, beginning: Path): boolean {
  return beginning.every((segment, index) => segment === path[index]);
}

function commonBeginning(one: Path, other: Path): Path {
  const end = one.findIndex((segment, index) => segment !== other[index]);
  return end === -1 ? one : one.slice(0, end);
}
