/**
 * Resolves when other calls of the same moment have been made. Node first handles the other events of this turn of its
 * loop. Browsers have only `setTimeout` for that, which would delay an unbatched call. So in a browser, this waits only
 * until the running code has ended.
 */
export function endOfTurn(): Promise<void> {
  const { setImmediate } = globalThis as { readonly setImmediate?: (run: () => void) => unknown };
  return setImmediate === undefined ? Promise.resolve() : new Promise((resolve) => setImmediate(resolve));
}
