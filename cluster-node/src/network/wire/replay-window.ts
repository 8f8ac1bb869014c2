/**
 * How far a datagram's counter may be behind the newest counter. Datagrams of one sender overtake each other by a few
 * dozen at most. If a datagram is over a thousand behind, somebody held it back.
 */
export const replayWindowSize = 1_024;
const wordBits = 32;

/**
 * Remembers which counters of one sender's epoch were received: the newest and the `replayWindowSize - 1` before it (as
 * in RFC 6479).
 */
export class ReplayWindow {
  /** Bit `counter % replayWindowSize`, 32 to a word. */
  readonly #seen = new Uint32Array(replayWindowSize / wordBits);
  #newest = -1;

  /**
   * Whether `counter` is new. Returns false if it is too old to tell. Call `add` only after authenticating the
   * datagram.
   */
  isNew(counter: number): boolean {
    if (counter > this.#newest) return true;
    return this.#newest - counter < replayWindowSize && !this.#has(counter);
  }

  /** Marks a counter as received. `isNew` must be true for it. */
  add(counter: number): void {
    if (counter > this.#newest) this.#advance(counter);
    const position = counter % replayWindowSize;
    this.#seen[wordOf(position)] = (this.#seen[wordOf(position)] ?? 0) | bitOf(position);
  }

  #has(counter: number): boolean {
    const position = counter % replayWindowSize;
    return ((this.#seen[wordOf(position)] ?? 0) & bitOf(position)) !== 0;
  }

  /** Clears the bits of skipped counters, which still contain the state from one window earlier. */
  #advance(to: number): void {
    if (to - this.#newest >= replayWindowSize) {
      this.#seen.fill(0);
    } else {
      for (let counter = this.#newest + 1; counter <= to; counter++) {
        const position = counter % replayWindowSize;
        this.#seen[wordOf(position)] = (this.#seen[wordOf(position)] ?? 0) & ~bitOf(position);
      }
    }
    this.#newest = to;
  }
}

// Counters have 48 bits, so use `%` instead of 32-bit operators until they are reduced to a bit position.
function wordOf(position: number): number {
  return (position / wordBits) | 0;
}

function bitOf(position: number): number {
  return 1 << (position & (wordBits - 1));
}
