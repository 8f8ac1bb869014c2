import { unwatchFile, watchFile } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import type { Logger } from 'pino';
import { GrapevineError } from '../errors/grapevine-error.ts';
import type { Stoppable } from '../process/lifecycle.ts';
import { decodeText } from './decode-text.ts';
import { fileInventory } from './file-inventory.ts';

export interface WatchedFilesOptions<Value> {
  /** What errors and log lines call the files, such as `peer file`. */
  readonly what: string;
  /** Files that together define the value. */
  readonly paths: readonly string[];
  /**
   * Returns the value for the texts of the files, which are in the order of `paths`. Throws an error with a reason if
   * the texts are invalid. `before` is the current value, or undefined at startup; parsers use that value to detect
   * truncated files and lost protections.
   */
  readonly parse: (texts: readonly string[], before: Value | undefined) => Value | Promise<Value>;
  /** Decodes the bytes of a file. Default: `decodeText`. */
  readonly decode?: (bytes: Uint8Array) => string;
  /** Called if changed files cannot be read or are invalid. */
  readonly onRefused?: () => void;
  /** Called if refused files have their previous content again, which is no change of the value. */
  readonly onRestored?: () => void;
  readonly logger: Logger;
  /** Milliseconds between two checks for changed files. Default: `defaultPollMs`. */
  readonly pollMs?: number;
}

/**
 * A check costs one `stat` per file, and runs no JavaScript unless the file has changed. Notifications of the system
 * would be faster, but notifications do not work on network file systems and miss renamed files and the symbolic links
 * that orchestrators replace to update secrets.
 */
const defaultPollMs = 1_000;
/**
 * A changed file is accepted if its content is the same after this many milliseconds. Programs that write a file in
 * parts do not pause as long as that.
 */
const settleMs = 200;
/** Number of attempts to read files that keep changing, until the next check. */
const maxReadings = 20;
/**
 * Refused files are read again after this many checks, because the reason may lie outside these files, such as in
 * another file. Parsing them at every check would take too much time from a process that is serving.
 */
const checksPerReview = 5;
/** Errors of the system that end without a change of the file, such as a lack of file descriptors. */
const transientCodes = new Set(['EMFILE', 'ENFILE', 'ENOMEM', 'EAGAIN', 'EIO', 'ESTALE', 'ETIMEDOUT']);
/** Larger than any list of peers, key file or certificate chain; a larger file means that the path is wrong. */
export const maxFileBytes = 1024 * 1024;

/**
 * A value that is defined by files and reloaded when they change. If files are missing, incomplete or invalid, the
 * previous value stays and the reason is logged. The files are then read again until they can be used. Through the
 * `fileInventory`, `status` learns of refused files, and compares the other files between hosts.
 */
export class WatchedFiles<Value> implements Stoppable {
  readonly name: string;
  readonly #options: WatchedFilesOptions<Value>;
  readonly #pollMs: number;
  readonly #listeners = new Set<(value: Value) => void>();
  #value: Value;
  #texts: readonly string[];
  #reloading: Promise<void> | undefined;
  /** Whether another reading was requested after the last reading began. */
  #mustRead = false;
  /** Why the last reading failed; undefined if it succeeded. */
  #refusal: string | undefined;
  /**
   * The refusal that need not be reported again: the files have not changed since, and nobody has asked for a reload.
   */
  #reported: string | undefined;
  #stopped = false;
  /** What identified the files before they were last read. */
  #versions: string;
  /** Starts one more reading, because polling misses a second change that has the same timestamp as the first. */
  #timer: NodeJS.Timeout | undefined;

  private constructor(options: WatchedFilesOptions<Value>, versions: string, texts: readonly string[], value: Value) {
    this.name = options.what;
    this.#options = options;
    this.#versions = versions;
    this.#texts = texts;
    this.#value = value;
    this.#pollMs = options.pollMs ?? defaultPollMs;
    for (const path of options.paths) watchFile(path, { interval: this.#pollMs, persistent: false }, this.#check);
    this.#readAgainLater();
    fileInventory.watched.add(this);
  }

  /**
   * Reads the files and starts to watch them. Throws `CONFIG_INVALID` with the name of the file if a file cannot be
   * used.
   */
  static async open<Value>(options: WatchedFilesOptions<Value>): Promise<WatchedFiles<Value>> {
    const versions = await versionsOf(options.paths);
    const texts = await readAll(options);
    return new WatchedFiles(options, versions, texts, await firstValue(options, texts));
  }

  get value(): Value {
    return this.#value;
  }

  /** The texts that define `value`, by their paths. */
  get texts(): ReadonlyMap<string, string> {
    return new Map(this.#options.paths.map((path, i) => [path, this.#texts[i] ?? '']));
  }

  /** Whether the files cannot be read or are invalid, so that `value` comes from their previous content. */
  get isRefused(): boolean {
    return this.#refusal !== undefined;
  }

  /** Calls `listener` after every change. The returned function removes the listener. */
  onChange(listener: (value: Value) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Checks the files for changes immediately. Never throws. Resolves when the value is current or the files turned out
   * to be invalid.
   */
  reload(): Promise<void> {
    this.#reported = undefined;
    return this.#readAgain();
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    fileInventory.watched.delete(this);
    this.#listeners.clear();
    clearTimeout(this.#timer);
    for (const path of this.#options.paths) unwatchFile(path, this.#check);
  }

  /** Does nothing if the change has been read already: together with the change of another file, or by `reload`. */
  readonly #check = async (): Promise<void> => {
    const versions = await versionsOf(this.#options.paths);
    await this.#reloading;
    if (versions !== this.#versions) await this.reload();
  };

  #readAgain(): Promise<void> {
    this.#mustRead = true;
    this.#reloading ??= this.#reload().finally(() => {
      this.#reloading = undefined;
    });
    return this.#reloading;
  }

  #readAgainLater(checks = 1): void {
    clearTimeout(this.#timer);
    if (!this.#stopped) this.#timer = setTimeout(() => void this.#readAgain(), checks * this.#pollMs).unref();
  }

  async #reload(): Promise<void> {
    // If files change during a reload, they are read again.
    while (this.#mustRead && !this.#stopped) {
      this.#mustRead = false;
      // Each refusal sets the timer. If the timer fired during every slow reading, this loop would never end.
      if (this.isRefused) clearTimeout(this.#timer);
      const before = this.#versions;
      this.#versions = await versionsOf(this.#options.paths);
      if (this.#versions !== before) this.#reported = undefined;
      try {
        await this.#take(await settled(this.#options));
        this.#refusal = undefined;
        this.#reported = undefined;
        if (this.#versions !== before) this.#readAgainLater();
      } catch (error) {
        this.#refuse(error);
      }
    }
  }

  #refuse(error: unknown): void {
    const reason = error instanceof Error ? error.message : String(error);
    this.#refusal = reason;
    this.#readAgainLater(isTransient(error) ? 1 : checksPerReview);
    if (reason === this.#reported) return;
    this.#reported = reason;
    this.#options.logger.error({ reason }, `cannot use the ${this.name}; the previous content still applies`);
    this.#options.onRefused?.();
  }

  async #take(texts: readonly string[]): Promise<void> {
    if (texts.every((text, i) => text === this.#texts[i])) {
      if (this.isRefused && !this.#stopped) this.#options.onRestored?.();
      return;
    }
    const value = await this.#options.parse(texts, this.#value);
    if (this.#stopped) return;
    this.#texts = texts;
    this.#value = value;
    this.#options.logger.info({ paths: this.#options.paths }, `reloaded the ${this.name}`);
    for (const listener of this.#listeners) listener(value);
  }
}

async function firstValue<Value>(
  { what, paths, parse }: WatchedFilesOptions<Value>,
  texts: readonly string[],
): Promise<Value> {
  try {
    return await parse(texts, undefined);
  } catch (error) {
    // A parser's `GrapevineError` names the file already. Other errors get the file's name here.
    if (error instanceof GrapevineError || !(error instanceof Error)) throw error;
    const detail = `Cannot use the ${what} in ${paths.join(', ')}: ${error.message}`;
    throw new GrapevineError('CONFIG_INVALID', detail, { cause: error });
  }
}

/**
 * Returns a text that changes with the files. It also changes if a file or the target of a symbolic link is replaced.
 */
async function versionsOf(paths: readonly string[]): Promise<string> {
  const versions = paths.map(async (path) => {
    try {
      const { dev, ino, size, mtimeNs, ctimeNs } = await stat(path, { bigint: true });
      return [dev, ino, size, mtimeNs, ctimeNs].join(' ');
    } catch {
      return 'none';
    }
  });
  return (await Promise.all(versions)).join('\n');
}

/** Reads the files until two successive results are equal, so that no file is read while it is being written. */
async function settled<Value>(options: WatchedFilesOptions<Value>): Promise<readonly string[]> {
  let texts = await readAll(options);
  for (let reading = 1; reading < maxReadings; reading++) {
    await pause(settleMs, undefined, { ref: false });
    const again = await readAll(options);
    if (again.every((text, i) => text === texts[i])) return texts;
    texts = again;
  }
  throw unusable(options.what, options.paths.join(', '), 'it keeps changing');
}

function readAll<Value>({ what, paths, decode = decodeText }: WatchedFilesOptions<Value>): Promise<readonly string[]> {
  return Promise.all(paths.map(async (path) => readBounded(what, path, decode)));
}

async function readBounded(what: string, path: string, decode: (bytes: Uint8Array) => string): Promise<string> {
  try {
    const { size } = await stat(path);
    if (size <= maxFileBytes) return decode(await readFile(path));
  } catch (error) {
    throw unusable(what, path, error instanceof Error ? error.message : String(error), error);
  }
  throw unusable(what, path, `it has more than ${maxFileBytes} bytes`);
}

function isTransient(error: unknown): boolean {
  const cause = error instanceof Error ? error.cause : undefined;
  return cause instanceof Error && 'code' in cause && transientCodes.has(String(cause.code));
}

function unusable(what: string, path: string, reason: string, cause?: unknown): GrapevineError {
  return new GrapevineError('CONFIG_INVALID', `Cannot read the ${what} ${path}: ${reason}`, { cause });
}
