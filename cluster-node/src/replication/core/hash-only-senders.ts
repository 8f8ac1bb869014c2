import type { Segment } from '../../log/segment.ts';

/**
 * Only hash-only entries that no other peer has got in time matter, and those are the last ones that their sender has
 * sent. This many take about 2 MB.
 */
const maxHashOnlyEntries = 10_000;

/**
 * Remembers which peer has sent an entry as a hash-only entry. That peer lacks the message, even if it responds no
 * more.
 */
export class HashOnlySenders {
  /** The oldest first. */
  readonly #keys = new Set<string>();

  /** `sender` is the origin of the peer. */
  note(sender: string, { origin, firstSeq, records }: Segment): void {
    records.forEach(({ kind }, i) => {
      if (kind === 'erased') this.#keys.add(keyOf(sender, origin, firstSeq + i));
    });
    if (this.#keys.size <= maxHashOnlyEntries) return;
    for (const oldest of this.#keys.values().take(this.#keys.size - maxHashOnlyEntries)) this.#keys.delete(oldest);
  }

  has(sender: string, origin: string, seq: number): boolean {
    return this.#keys.has(keyOf(sender, origin, seq));
  }
}

function keyOf(sender: string, origin: string, seq: number): string {
  return `${sender} ${origin} ${seq}`;
}
