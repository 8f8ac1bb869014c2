import { isDeepStrictEqual } from 'node:util';
import { GrapevineError } from '../errors/grapevine-error.ts';
import { WatchedFiles, type WatchedFilesOptions } from '../files/watched-files.ts';
import type { Clock } from '../ports/clock.ts';
import type { Stoppable } from '../process/lifecycle.ts';
import { type IdentityKeys, identityKeyOf, type KeyPurpose } from './identity-keys.ts';
import { type ActiveKeys, KeyRotation } from './key-rotation.ts';
import { parsePassphrases } from './passphrases.ts';

export interface KeyFileOptions extends Pick<WatchedFilesOptions<unknown>, 'logger' | 'pollMs'> {
  readonly path: string;
  /**
   * Milliseconds for which a new passphrase is only accepted for incoming data, before it is also used to encrypt and
   * sign; see `KeyRotation`.
   */
  readonly rotateAfterMs: number;
  readonly clock: Clock;
}

/** Gets the keys of a file that has changed, and throws to refuse these keys. */
export type KeyCheck = (keys: readonly Uint8Array[]) => void;

/** Longest delay that Node's timers support. For later changes, the timer is simply set again. */
const maxTimerMs = 2 ** 31 - 1;

/**
 * A file of passphrases that may change while the process runs. A missing or invalid file is logged, and the previous
 * passphrases stay active. Passphrases never appear in the log.
 */
export class KeyFile implements Stoppable {
  readonly name = 'key file';
  readonly #file: WatchedFiles<readonly string[]>;
  readonly #rotation: KeyRotation;
  readonly #options: KeyFileOptions;
  readonly #listeners = new Set<(keys: ActiveKeys) => void>();
  readonly #checks = new Set<(passphrases: readonly string[]) => void>();
  #activeKeys: ActiveKeys;
  #timer: NodeJS.Timeout | undefined;

  private constructor(options: KeyFileOptions, file: WatchedFiles<readonly string[]>) {
    this.#options = options;
    this.#file = file;
    this.#rotation = new KeyRotation(file.value, options.rotateAfterMs);
    this.#activeKeys = this.#rotation.activeKeys(options.clock.monotonicMs());
    file.onChange((passphrases) => {
      this.#rotation.change(passphrases, options.clock.monotonicMs());
      this.#advance();
    });
  }

  /** Throws `CONFIG_INVALID` with the name of the file if it cannot be read or does not contain valid passphrases. */
  static async open(options: KeyFileOptions): Promise<KeyFile> {
    const { path, ...others } = options;
    let opened: KeyFile | undefined;
    const parse = ([text = '']: readonly string[], before: readonly string[] = []): readonly string[] => {
      const passphrases = requireComplete(parsePassphrases(text, `The key file ${path}`), before, path);
      if (opened !== undefined) for (const check of opened.#checks) check(passphrases);
      return passphrases;
    };
    try {
      opened = new KeyFile(options, await WatchedFiles.open({ what: 'key file', paths: [path], parse, ...others }));
      return opened;
    } catch (error) {
      if (!(error instanceof GrapevineError) || !isAbsent(error.cause)) throw error;
      const remedy =
        'copy it from another process of the cluster; for a new cluster, `openssl rand -hex 32` prints one';
      throw new GrapevineError('CONFIG_INVALID', `The key file ${path} does not exist: ${remedy}.`, { cause: error });
    }
  }

  get activeKeys(): ActiveKeys {
    return this.#activeKeys;
  }

  /** Returns keys for `purpose` that change with the file. */
  identityKeys(purpose: KeyPurpose): IdentityKeys {
    let derivedFrom: ActiveKeys | undefined;
    let derived: IdentityKeys | undefined;
    const current = (): IdentityKeys => {
      if (derived !== undefined && derivedFrom === this.#activeKeys) return derived;
      const { sealing, opening } = this.#activeKeys;
      derivedFrom = this.#activeKeys;
      derived = {
        signing: identityKeyOf(sealing, purpose),
        verifying: opening.map((passphrase) => identityKeyOf(passphrase, purpose)),
      };
      return derived;
    };
    return {
      get signing() {
        return current().signing;
      },
      get verifying() {
        return current().verifying;
      },
    };
  }

  /**
   * Lets `check` refuse changes of the file, by the keys for `purpose` that the changed file gives. The returned
   * function removes the check.
   */
  guard(purpose: KeyPurpose, check: KeyCheck): () => void {
    const ofPassphrases = (all: readonly string[]): void => check(all.map((one) => identityKeyOf(one, purpose)));
    this.#checks.add(ofPassphrases);
    return () => this.#checks.delete(ofPassphrases);
  }

  /** Calls `listener` when the active keys change. The returned function removes the listener. */
  onChange(listener: (keys: ActiveKeys) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Checks the file for changes immediately. */
  reload(): Promise<void> {
    return this.#file.reload();
  }

  async stop(): Promise<void> {
    clearTimeout(this.#timer);
    this.#listeners.clear();
    await this.#file.stop();
  }

  #advance(): void {
    const { clock, logger, path } = this.#options;
    const before = this.#activeKeys;
    const now = this.#rotation.activeKeys(clock.monotonicMs());
    // Timers may fire slightly too early.
    if (!isDeepStrictEqual(now, before)) {
      this.#activeKeys = now;
      const { sealing, opening } = now;
      if (sealing !== before.sealing) logger.info({ path }, 'sealing with another key of the file');
      if (opening.length !== before.opening.length)
        logger.info({ path, keys: opening.length }, 'the keys that open have changed');
      for (const listener of this.#listeners) listener(now);
    }
    this.#scheduleAdvance();
  }

  #scheduleAdvance(): void {
    clearTimeout(this.#timer);
    const delayMs = this.#rotation.nextChangeMs - this.#options.clock.monotonicMs();
    if (delayMs === Number.POSITIVE_INFINITY) return;
    this.#timer = setTimeout(() => this.#advance(), Math.min(maxTimerMs, Math.max(0, Math.ceil(delayMs))));
    this.#timer.unref();
  }
}

/**
 * Rejects a file that was read while it was being written: a truncated passphrase can still be long enough to be
 * accepted.
 */
function requireComplete(passphrases: readonly string[], before: readonly string[], path: string): readonly string[] {
  const at = passphrases.findIndex((one) => before.some((whole) => whole !== one && whole.startsWith(one)));
  if (at === -1) return passphrases;
  const reason = `passphrase ${at + 1} is only the beginning of an earlier one; the file seems to be truncated`;
  throw new GrapevineError('CONFIG_INVALID', `The key file ${path}: ${reason}.`);
}

function isAbsent(cause: unknown): boolean {
  return cause instanceof Error && 'code' in cause && cause.code === 'ENOENT';
}
