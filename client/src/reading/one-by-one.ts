/**
 * Returns the items of lists until `signal` is aborted. Unlike a plain generator, it does nothing asynchronous for
 * items that are already buffered: that would take as long as reading a message.
 */
export function oneByOne<Item>(
  lists: AsyncIterable<readonly Item[]>,
  signal: AbortSignal,
): AsyncGenerator<Item, void, unknown> {
  let list: readonly Item[] = [];
  let at = 0;
  const hasNext = (): boolean => at < list.length && !signal.aborted;
  const flatten = async function* (): AsyncGenerator<Item, void, unknown> {
    try {
      for await (list of lists) for (at = 0; hasNext();) yield list[at++] as Item;
    } finally {
      list = [];
    }
  };
  const items = flatten();
  const wait = items.next.bind(items);
  /**
   * The number of pending `next` calls. While any call is pending, later calls wait too, so that items stay in order.
   */
  let waiting = 0;
  items.next = () => {
    if (waiting === 0 && hasNext()) return Promise.resolve({ done: false, value: list[at++] as Item });
    waiting++;
    return wait().finally(() => waiting--);
  };
  return items;
}
