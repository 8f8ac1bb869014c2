import type { StreamEnd } from '../transport/cut-offs.ts';

/**
 * Gives a generator its `ready`, and lets `return` abort `ended` at once: a generator would wait for its next item
 * first.
 *
 * A loop counts as one use of the subscription, when it begins. If each item counted, a loop over a busy topic
 * would seem to belong to every job that runs meanwhile.
 */
export function asSubscription<Item>(items: AsyncGenerator<Item, void>, ready: Promise<void>, ended: StreamEnd) {
  const read = items.next.bind(items);
  items.next = () => {
    ended.noteUse();
    return read();
  };
  items[Symbol.asyncIterator] = () => {
    ended.noteUse();
    items.next = read;
    return items;
  };
  const finish = items.return.bind(items);
  items.return = (value) => {
    ended.abort();
    return finish(value);
  };
  return Object.assign(items, { ready });
}
