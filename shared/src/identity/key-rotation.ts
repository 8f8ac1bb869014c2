import { maxPassphrases } from './passphrases.ts';

/** The passphrases that a process uses at the moment. */
export interface ActiveKeys {
  /** The passphrase that encrypts datagrams and signs headers. `opening` contains this passphrase too. */
  readonly sealing: string;
  /** The passphrases that are accepted for datagrams and headers from other processes. */
  readonly opening: readonly string[];
}

/**
 * The most removed passphrases that are still accepted. No normal rotation removes more passphrases within twice the
 * rotation time.
 */
const maxRetiring = maxPassphrases;

interface Listed {
  readonly passphrase: string;
  /** From this time on, all other processes know the passphrase. */
  readonly sealsFromMs: number;
}

interface Retiring {
  readonly passphrase: string;
  /** Until this time, other processes may still use the passphrase. */
  readonly opensUntilMs: number;
}

/**
 * Decides which passphrases of a changing list are active, so that processes that see a change at different times can
 * always open each other's messages. The first passphrase of the list *seals* (encrypts and signs), and all passphrases
 * of the list *open* (decrypt and verify). A new passphrase opens immediately but seals only after `rotateAfterMs`,
 * when every process opens with it. A removed passphrase opens for twice this time, until no process seals with it.
 *
 * Every process must see every version of the list within half of `rotateAfterMs`. A process that misses a version
 * would not notice that a passphrase was removed and added again.
 */
export class KeyRotation {
  readonly #rotateAfterMs: number;
  #listed: readonly Listed[];
  #retiring: readonly Retiring[] = [];
  #sealing: string;
  #advancedToMs = Number.NEGATIVE_INFINITY;

  /** The passphrases in `list` are active immediately. Throws `RangeError` if the list is empty. */
  constructor(list: readonly string[], rotateAfterMs: number) {
    const [first] = list;
    if (first === undefined) throw new RangeError('Expected at least one passphrase.');
    this.#rotateAfterMs = rotateAfterMs;
    this.#listed = list.map((passphrase) => ({ passphrase, sealsFromMs: Number.NEGATIVE_INFINITY }));
    this.#sealing = first;
  }

  /** Replaces the list. */
  change(list: readonly string[], nowMs: number): void {
    this.#advance(nowMs);
    const before = this.#listed;
    const sealsFromMs = nowMs + this.#rotateAfterMs;
    this.#listed = list.map(
      (passphrase) => before.find((one) => one.passphrase === passphrase) ?? { passphrase, sealsFromMs },
    );
    // The time also restarts for passphrases that were removed earlier: one of these passphrases still seals until a
    // listed passphrase may seal.
    this.#retiring = [...this.#retiring, ...before]
      .filter(({ passphrase }) => !list.includes(passphrase))
      .map(({ passphrase }) => ({ passphrase, opensUntilMs: nowMs + 2 * this.#rotateAfterMs }))
      .slice(-maxRetiring);
    this.#advance(nowMs);
  }

  activeKeys(nowMs: number): ActiveKeys {
    this.#advance(nowMs);
    const others = [...this.#listed, ...this.#retiring].map(({ passphrase }) => passphrase);
    return { sealing: this.#sealing, opening: [...new Set([this.#sealing, ...others])] };
  }

  /**
   * The time at which the active passphrases change without a change of the list; infinite if no such change is due.
   */
  get nextChangeMs(): number {
    const times = [
      ...this.#listed.map(({ sealsFromMs }) => sealsFromMs),
      ...this.#retiring.map(({ opensUntilMs }) => opensUntilMs),
    ];
    return Math.min(...times.filter((time) => time > this.#advancedToMs), Number.POSITIVE_INFINITY);
  }

  #advance(nowMs: number): void {
    this.#advancedToMs = nowMs;
    this.#retiring = this.#retiring.filter(({ opensUntilMs }) => opensUntilMs > nowMs);
    // Until a listed passphrase may seal, the previous passphrase is still used, even if it was removed.
    this.#sealing = this.#listed.find(({ sealsFromMs }) => sealsFromMs <= nowMs)?.passphrase ?? this.#sealing;
  }
}
