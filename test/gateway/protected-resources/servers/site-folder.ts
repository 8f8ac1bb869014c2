import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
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
    for (const name of changed.filter((one) => found.has(one)).reverse()) {
      rmSync(join(this.path, site, name), { recursive: true, force: true });
    }
    this.#create(site, changed);
    const others = changed.map(segmentsOf).filter((path) => served === undefined || !beginsWith(path, served));
    return others.length === 0 ? undefined : others.reduce(commonBeginning);
  }

  #create(site: string, names: readonly string[]): void {
    for (const name of names) {
      const content = original.get(name);
      if (content === null) mkdirSync(join(this.path, site, name), { recursive: true });
      else if (content !== undefined) writeFileSync(join(this.path, site, name), content);
    }
  }

  #read(site: string): Entries {
    const root = join(this.path, site);
    const entries = new Map<string, string | null>([['/', null]]);
    for (const entry of readdirSync(root, { recursive: true, withFileTypes: true })) {
      const file = join(entry.parentPath, entry.name);
      entries.set(file.slice(root.length), entry.isDirectory() ? null : readFileSync(file, 'utf8'));
    }
    return entries;
  }
}

function beginsWith(path: Path, beginning: Path): boolean {
  return beginning.every((segment, index) => segment === path[index]);
}

function commonBeginning(one: Path, other: Path): Path {
  const end = one.findIndex((segment, index) => segment !== other[index]);
  return end === -1 ? one : one.slice(0, end);
}
