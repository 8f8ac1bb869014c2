/** The owner of an item. Groups take turns, and so do the callers of each group. */
export interface Share {
  readonly group: string;
  readonly caller: string;
}

interface Line<Item> {
  readonly waiting: { readonly item: Item; readonly sinceMs: number }[];
  /** Whether one of the line's items has expired. A line ends when it is empty. */
  isLate: boolean;
}

/**
 * The items of a caller who sends more than its share may wait only this part of the longest wait. A standing queue
 * would delay that caller's responses without serving any more of its items (as in CoDel, RFC 8289).
 */
const lateShare = 1 / 5;

/** A queue that serves callers in turns, and each caller's items in order. `expire` limits its length. */
export class FairQueue<Item> {
  /** Both kinds of maps are in the order of the next turns. */
  readonly #groups = new Map<string, Map<string, Line<Item>>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  add(item: Item, { group, caller }: Share, nowMs: number): void {
    const lines = this.#groups.getOrInsertComputed(group, () => new Map());
    lines.getOrInsertComputed(caller, () => ({ waiting: [], isLate: false })).waiting.push({ item, sinceMs: nowMs });
    this.#size++;
  }

  /** Removes and returns the item whose turn it is. A group that `mayServe` refuses is skipped, and keeps its turn. */
  take(mayServe?: (group: string) => boolean): Item | undefined {
    for (const [group, lines] of this.#groups) {
      if (mayServe?.(group) === false) continue;
      for (const [caller, line] of lines) {
        const first = line.waiting.shift();
        this.#size--;
        lines.delete(caller);
        if (line.waiting.length > 0) lines.set(caller, line);
        this.#groups.delete(group);
        if (lines.size > 0) this.#groups.set(group, lines);
        return first?.item;
      }
    }
    return undefined;
  }

  /** Removes and returns the items that have waited too long. */
  expire(nowMs: number, maxWaitMs: number): Item[] {
    const expired: Item[] = [];
    for (const [group, lines] of this.#groups) {
      for (const [caller, line] of lines) {
        line.isLate ||= nowMs - (line.waiting[0]?.sinceMs ?? nowMs) > maxWaitMs;
        if (!line.isLate) continue;
        const kept = line.waiting.findIndex(({ sinceMs }) => nowMs - sinceMs <= maxWaitMs * lateShare);
        for (const { item } of line.waiting.splice(0, kept === -1 ? Infinity : kept)) expired.push(item);
        if (kept === -1) lines.delete(caller);
      }
      if (lines.size === 0) this.#groups.delete(group);
    }
    this.#size -= expired.length;
    return expired;
  }
}
