import type { Segment } from '../../log/segment.ts';

/**
 * The most hash-only entries that are remembered, about 2 MB. The only entries that matter are entries that no other
 * peer has received in time, and these are the last entries that their sender has sent.
 */
const maxHashOnlyEntries = 10_000;

/**
 * Remembers which peer has sent an entry as a hash-only entry. That peer is then known not to have the message, even if
 * it no longer responds.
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
