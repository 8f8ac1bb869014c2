/**
 * Whether arrays and objects in a JSON value are nested in more than `levels` levels. Recursive functions,
 * `JSON.stringify` among them, fail on values that are nested thousands of times.
 */
export function isDeeperThan(levels: number, value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  if (levels === 0) return true;
  return Object.values(value).some((one) => isDeeperThan(levels - 1, one));
}
