/**
 * Hybrid logical clock (Kulkarni et al., "Logical Physical Clocks", 2014) in 64 bits: 48 bits of milliseconds since the
 * Unix epoch, followed by a 16-bit counter for events within one millisecond. Values are compared as plain numbers.
 */
import { toHex } from '../encoding/bytes.ts';
import { DecodeError } from '../encoding/decode-error.ts';

const counterBits = 16n;

/**
 * Milliseconds by which a value from another node may be ahead of the wall clock. Values further ahead do not advance
 * this clock. The limit is much greater than the clock error of any machine with a time server. Without the limit, one
 * node with a wrong clock would permanently move the whole cluster into the future.
 */
export const maxForwardMs = 60_000;

/**
 * Milliseconds by which the last entry of a log may be ahead of the wall clock of its own node. The wall clock catches
 * up with a smaller lead within an hour. A larger lead means that the wall clock was wrong before, and all later
 * entries would get wrong times too.
 */
export const maxAheadMs = 3_600_000;

/**
 * The beginning of 2023. A wall clock that shows an earlier time was never set, as on machines without a battery, and
 * is ignored.
 */
const earliestWallMs = 1_672_531_200_000;

/**
 * Whether a node must start a new log, because after an entry at `hlc` all later entries would get timestamps in the
 * future.
 */
export function isFarAhead(hlc: bigint, wallMs: number): boolean {
  return wallMs >= earliestWallMs && hlcMs(hlc) > wallMs + maxAheadMs;
}

/** Creates a value from whole milliseconds since the Unix epoch and a counter from 0 to 65,535. */
export function packHlc(ms: number, counter: number): bigint {
  return (BigInt(ms) << counterBits) | BigInt(counter);
}

/** Milliseconds since the Unix epoch. */
export function hlcMs(hlc: bigint): number {
  return Number(hlc >> counterBits);
}

/** Like `hlcMs`, but for a text from `hlcToHex` and without creating a `bigint`. */
export function hlcHexMs(text: string): number {
  return Number.parseInt(text.slice(0, -Number(counterBits) / 4), 16);
}

const hexBytes = new Uint8Array(8);
const hexView = new DataView(hexBytes.buffer);

/** 16 hexadecimal digits. These texts sort as text in the order of the values. */
export function hlcToHex(hlc: bigint): string {
  // Several times faster than `toString`.
  hexView.setBigUint64(0, hlc);
  return toHex(hexBytes);
}

/** Throws `DecodeError` for anything that `hlcToHex` does not return. */
export function hlcFromHex(text: string): bigint {
  if (!/^[0-9a-f]{16}$/.test(text)) {
    throw new DecodeError(`Expected 16 lower-case hexadecimal digits, found ${text.length} characters.`);
  }
  return BigInt(`0x${text}`);
}

/** The clock of one origin. Its values are unique and ascending, whatever the wall clock does. */
export class HybridClock {
  #last: bigint;

  /** `last` is the greatest value already in use, such as the value of the last entry on disk after a restart. */
  constructor(last = 0n) {
    this.#last = last;
  }

  /** The greatest value returned or observed so far. */
  get last(): bigint {
    return this.#last;
  }

  /**
   * Reserves `count` consecutive values and returns the first value. All these values are greater than any value
   * returned or observed before. If the counter overflows, the values continue in the next millisecond, so they stay
   * unique and ordered.
   */
  tick(wallMs: number, count = 1): bigint {
    const now = packHlc(wallMs, 0);
    const first = now > this.#last ? now : this.#last + 1n;
    this.#last = first + BigInt(count) - 1n;
    return first;
  }

  /**
   * Advances past a value that this clock returned before a restart, however far ahead that value is, so that the value
   * is not returned again. Use `isFarAhead` to check whether the value is too far ahead.
   */
  recall(hlc: bigint): void {
    if (hlc > this.#last) this.#last = hlc;
  }

  /**
   * Advances past a value from another node. Ignores the value and returns false if it is more than `maxForwardMs`
   * ahead of `wallMs`.
   */
  observe(hlc: bigint, wallMs: number): boolean {
    if (hlcMs(hlc) > wallMs + maxForwardMs) return false;
    if (hlc > this.#last) this.#last = hlc;
    return true;
  }
}
