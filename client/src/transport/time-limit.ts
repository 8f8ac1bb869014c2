/** Settles like `work`, or like `onTimeout` if `work` has not settled after `ms` milliseconds. */
export function withTimeLimit<Result>(
  ms: number,
  work: () => Promise<Result>,
  onTimeout: () => Promise<Result>,
): Promise<Result> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  return new Promise<Result>((resolve, reject) => {
    timer = setTimeout(() => resolve(onTimeout()), ms);
    work().then(resolve, reject);
  }).finally(() => clearTimeout(timer));
}

/** Returns whether `waiting` has succeeded within `ms` milliseconds, as soon as that is known. Never rejects. */
export function endsWithin(ms: number, waiting: Promise<unknown>): Promise<boolean> {
  const succeeds = (): Promise<boolean> => waiting.then(() => true);
  return withTimeLimit(ms, succeeds, async () => false).catch(() => false);
}
