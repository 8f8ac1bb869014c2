/** Prints how long `work` has taken. */
export async function timed<Result>(what: string, work: () => Promise<Result>): Promise<Result> {
  const startedMs = performance.now();
  const result = await work();
  console.log(`${what} in ${((performance.now() - startedMs) / 1_000).toFixed(1)} s`);
  return result;
}
