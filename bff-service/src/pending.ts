/**
 * The next item of a stream, for which the stream waits from one heartbeat to the next. `Promise.race` would leave a
 * callback on its promise per heartbeat, for as long as the source is quiet.
 */
export class Pending<Item> {
  readonly #item: Promise<Item>;
  #isSettled = false;
  #wake = (_item: Promise<Item>): void => {};

  constructor(item: Promise<Item>) {
    this.#item = item;
    const settle = (): void => {
      this.#isSettled = true;
      this.#wake(item);
    };
    item.then(settle, settle);
  }

  /** Returns the item, or `heartbeat` if that comes first. */
  or<Heartbeat>(heartbeat: Promise<Heartbeat>): Promise<Item | Heartbeat> {
    if (this.#isSettled) return this.#item;
    return new Promise((resolve, reject) => {
      this.#wake = resolve;
      heartbeat.then(resolve, reject);
    });
  }
}
