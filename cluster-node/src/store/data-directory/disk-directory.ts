import { readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { makeDirectory } from '@grapevine/shared/files/make-directory.ts';
import { diskTrouble, orUnusable } from '../disk/disk-trouble.ts';
import { flushPath, readIfPresent, syncDirectory } from '../disk/durable-file.ts';
import { diskSpace } from '../disk/file-system-space.ts';
import type { DataDirectory, GrowingFile } from './data-directory.ts';
import { databaseIdentity } from './database-identity.ts';

/** Only the node's user may read its keys and messages. */
const mode = 0o600;

/** The data directory at `dataDir`. The caller must hold its lock to write to it. */
export function diskDirectory(dataDir: string): DataDirectory {
  const pathOf = (name: string): string => join(dataDir, name);
  const change = (name: string, write: (path: string) => void): void =>
    orUnusable(`write ${pathOf(name)}`, () => write(pathOf(name)));
  const rename = (path: string, to: string): void => {
    renameSync(path, to);
    syncDirectory(dataDir);
  };
  return {
    pathOf,
    read: (name) => readIfPresent(pathOf(name)),
    write: (name, text) =>
      change(name, (path) => {
        writeFileSync(path, text, { mode, flush: true });
        syncDirectory(dataDir);
      }),
    create: (name, text) =>
      change(name, (path) => {
        makeDirectory(dataDir);
        rmSync(`${path}.new`, { force: true });
        writeFileSync(`${path}.new`, text, { flag: 'wx', mode, flush: true });
        rename(`${path}.new`, path);
      }),
    overwrite: (name, text) => change(name, (path) => writeFileSync(path, text, { flag: 'r+', flush: true })),
    rename: (name, to) => change(name, (path) => rename(path, pathOf(to))),
    names: () => orUnusable(`read ${dataDir}`, () => readdirSync(dataDir)),
    databaseIdentity: () => databaseIdentity(dataDir),
    open: (name) => onDisk(() => openFile(dataDir, name)),
    space: () => diskSpace(dataDir),
  };
}

async function openFile(dataDir: string, name: string): Promise<GrowingFile> {
  makeDirectory(join(dataDir, dirname(name)));
  const file = await open(join(dataDir, name), 'a', mode);
  return {
    append: (content) => onDisk(() => file.appendFile(content)),
    flush: () =>
      onDisk(async () => {
        await file.sync();
        // Otherwise the file, or a new directory above it, could disappear in a crash.
        for (let below = name; below !== '.'; below = dirname(below)) await flushPath(join(dataDir, dirname(below)));
      }),
    [Symbol.asyncDispose]: () => file.close().catch(() => undefined),
  };
}

async function onDisk<Result>(use: () => Promise<Result>): Promise<Result> {
  try {
    return await use();
  } catch (error) {
    throw diskTrouble(error);
  }
}
