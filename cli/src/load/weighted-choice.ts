import type { Random } from '@grapevine/shared/ports/random.ts';

/** Returns a function that draws a value, each with a probability in proportion to its weight. */
export function weightedChoice<Value>(
  entries: readonly (readonly [value: Value, weight: number])[],
  random: Random,
): () => Value {
  const possible = entries.filter(([, weight]) => weight > 0);
  const [last] = possible.slice(-1);
  if (last === undefined) throw new RangeError('Expected at least one weight above 0.');
  const total = possible.reduce((sum, [, weight]) => sum + weight, 0);
  return () => {
    let rest = random.float() * total;
    for (const [value, weight] of possible) {
      rest -= weight;
      if (rest < 0) return value;
    }
    return last[0];
  };
}
