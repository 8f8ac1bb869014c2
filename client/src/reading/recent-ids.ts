/** How many ids are remembered. In practice, fewer erasures than this overtake a message or a page. */
const maxIds = 10_000;

/** The ids that were added last, such as the ids of erased messages. */
export class RecentIds {
  readonly #ids = new Set<string>();

  add(id: string): void {
    this.#ids.add(id);
    if (this.#ids.size > maxIds) this.#ids.delete(this.#ids.values().next().value as string);
  }

  has(id: string): boolean {
    return this.#ids.has(id);
  }
}
