/** Returns whether `waiting` has succeeded within `ms` milliseconds, as soon as that is known. Never rejects. */
export function endsWithin(ms: number, waiting: Promise<unknown>): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, ms, false);
    void waiting
      .then(
        () => resolve(true),
        () => resolve(false),
      )
      .finally(() => clearTimeout(timer));
  });
}
