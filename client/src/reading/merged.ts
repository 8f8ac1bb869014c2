/**
 * Yields the items of several sources as they come, until all have ended or one throws. A source is asked for its next
 * item only after the consumer has handled its previous item. The caller ends the sources.
 */
export async function* merged<Item>(sources: readonly AsyncIterator<Item, void>[]): AsyncGenerator<Item, void> {
  // `Promise.race` would leave a callback on the promise of a quiet source for each item of a busy source.
  const settled: [AsyncIterator<Item, void>, Promise<IteratorResult<Item, void>>][] = [];
  let wake = (): void => undefined;
  const pull = (source: AsyncIterator<Item, void>): void => {
    const next = source.next();
    const note = (): void => {
      settled.push([source, next]);
      wake();
    };
    next.then(note, note);
  };
  sources.forEach(pull);
  for (let open = sources.length; open > 0;) {
    const [source, next] = settled.shift() ?? [];
    const result = await (next ??
      new Promise<void>((resolve) => {
        wake = resolve;
      }));
    if (!source || !result) continue;
    if (result.done) open--;
    else {
      yield result.value;
      pull(source);
    }
  }
}
