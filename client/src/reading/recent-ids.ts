/** More erasures than this do not overtake a message, or the request for a page. */
const maxIds = 10_000;

/** The ids that were added last, such as those of erased messages. */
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
