import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';

export interface ReadTimeout {
  /** Longest time in milliseconds that the reader may take for one item. */
  readonly readTimeoutMs: number;
  /** Closes the connection of the reader. */
  readonly cut: () => void;
}

/** Items for one reader. `return` ends their source, even while waiting for the next item. */
export interface TimedItems<Item> extends AsyncIterableIterator<Item, undefined> {
  return(): Promise<IteratorResult<Item, undefined>>;
}

/** For items that are sent in several parts. */
interface Progress {
  /** The client has read a part of the current item, so the read timeout starts again. */
  onProgress(): void;
}

/**
 * Returns items one by one, as fast as the client reads them. Later items stay in the cluster's logs, so a slow client
 * takes little memory. If the client takes longer than `readTimeoutMs` for one item, the source is closed, and the next
 * read throws `SLOW_READER`; the client can resume with its token. If the client does not read this error within the
 * same time, its connection is closed.
 */
export function withReadTimeout<Item>(
  items: AsyncIterable<Item>,
  { readTimeoutMs, cut }: ReadTimeout,
): TimedItems<Item> & Progress {
  const source = items[Symbol.asyncIterator]();
  const end = { done: true, value: undefined } as const;
  let state: 'open' | 'stalled' | 'ended' = 'open';
  let timer: NodeJS.Timeout | undefined;
  const giveUp = async (): Promise<void> => {
    // Errors of a source that is no longer read are ignored.
    await source.return?.().catch(() => undefined);
  };
  const stall = (): void => {
    state = 'stalled';
    timer = setTimeout(cut, readTimeoutMs);
    void giveUp();
  };
  return {
    [Symbol.asyncIterator]() {
      return this;
    },
    async next() {
      clearTimeout(timer);
      if (state === 'ended') return end;
      if (state === 'stalled') {
        state = 'ended';
        throw slowReader(readTimeoutMs);
      }
      const step = await source.next();
      if (step.done === true) return end;
      timer = setTimeout(stall, readTimeoutMs);
      return { done: false, value: step.value };
    },
    onProgress() {
      if (state !== 'open') return;
      clearTimeout(timer);
      timer = setTimeout(stall, readTimeoutMs);
    },
    async return() {
      clearTimeout(timer);
      state = 'ended';
      await giveUp();
      return end;
    },
  };
}

/** The error for a client that has not read in time. */
export function slowReader(readTimeoutMs: number): GrapevineError {
  return new GrapevineError(
    'SLOW_READER',
    `Expected the client to read each event within ${readTimeoutMs} ms. No message is lost: continue with the last token as since.`,
  );
}
