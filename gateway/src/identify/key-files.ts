import { KeyFile, type KeyFileOptions } from '@grapevine/shared/identity/key-file.ts';
import { RefCountedMap, type Reference } from '../collections/ref-counted.ts';

/** Key files that configurations share, so that a reload does not interrupt a rotation. */
export class KeyFiles {
  readonly #options: Omit<KeyFileOptions, 'path'>;
  readonly #files = new RefCountedMap<Promise<KeyFile>>((opening) => {
    // If the file could not be opened, there is nothing to stop.
    opening.then((file) => file.stop()).catch(() => {});
  });

  constructor(options: Omit<KeyFileOptions, 'path'>) {
    this.#options = options;
  }

  /** The value rejects with `CONFIG_INVALID` if the file cannot be used. */
  acquire(path: string): Reference<Promise<KeyFile>> {
    return this.#files.acquire(path, () => KeyFile.open({ ...this.#options, path }));
  }

  /** Checks the files for changes immediately. */
  async reload(): Promise<void> {
    await Promise.allSettled([...this.#files.values()].map(async (opening) => (await opening).reload()));
  }
}
