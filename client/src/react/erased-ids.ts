/** More erasures than this do not overtake a message, or the request for a page. */
const maxIds = 10_000;

/** The ids of the messages that were erased last. Erasures have a subscription of their own, so one can arrive before its message. */
export class ErasedIds {
  readonly #ids = new Set<string>();

  add(id: string): void {
    this.#ids.add(id);
    if (this.#ids.size > maxIds) this.#ids.delete(this.#ids.values().next().value as string);
  }

  has(id: string): boolean {
    return this.#ids.has(id);
  }
}
