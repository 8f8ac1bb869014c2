import { watch } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { listProjectFiles } from '../tidy/project-files.ts';

/** Editors and formatters write a file several times, or several files, within this time. */
const settleMs = 200;

/**
 * Yields the folders in which TypeScript files have been saved, relative to `root`. What changes while the caller is
 * busy comes next, at once. Watches only the project's folders: those below node_modules would exceed the system's
 * limit of watches.
 */
export async function* changedFolders(root: string): AsyncGenerator<string[]> {
  const changed = new Set<string>();
  let next = Promise.withResolvers<void>();
  using watchers = new DisposableStack();
  for (const folder of new Set(listProjectFiles(root).map(dirname))) {
    const watcher = watch(join(root, folder), (_event, name) => {
      if (name === null || !/\.tsx?$/.test(name)) return;
      changed.add(folder);
      next.resolve();
    });
    watchers.defer(() => watcher.close());
  }
  for (;;) {
    await next.promise;
    await delay(settleMs);
    next = Promise.withResolvers();
    const folders = [...changed];
    changed.clear();
    yield folders;
  }
}
