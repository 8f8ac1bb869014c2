import type { StreamEnd } from '../transport/cut-offs.ts';

/**
 * Gives a generator its `ready`, and lets `return` abort `ended` at once: a generator would wait for its next item
 * first.
 *
 * Only the start of a loop is recorded as a use of the subscription (see `cut-offs.ts`). If each item were a use, a
 * loop over a busy topic would seem to belong to every job that runs meanwhile.
 */
export function asSubscription<Item>(items: AsyncGenerator<Item, void>, ready: Promise<void>, ended: StreamEnd) {
  const read = items.next.bind(items);
  items.next = () => {
    ended.recordUse();
    return read();
  };
  items[Symbol.asyncIterator] = () => {
    ended.recordUse();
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
