/**
 * SRV records rank the instances of a service (RFC 2782): those with the lowest priority that work get the requests, by
 * weight.
 */
import type { Random } from '@grapevine/shared/ports/random.ts';

export interface Rank {
  /** Lower priorities are used first. */
  readonly priority: number;
  /** Share of the requests among instances of the same priority. */
  readonly weight: number;
}

/** The rank of instances without an SRV record. */
export const unranked: Rank = { priority: 0, weight: 0 };

/** Returns all items that have the lowest number. */
export function lowest<Item>(items: readonly Item[], numberOf: (item: Item) => number): readonly Item[] {
  const numbers = items.map(numberOf);
  const least = Math.min(...numbers);
  return items.filter((_, index) => numbers[index] === least);
}

/** Used instead of a weight of 0, which means "a very small chance of being selected". */
export const smallestWeight = 0.01;

/**
 * Returns a random instance by its weight, divided by its penalty; undefined when all weights are equal, so that load
 * and latency can decide.
 */
export function chooseByWeight<Instance>(
  instances: readonly Instance[],
  rankOf: (instance: Instance) => Rank,
  random: Pick<Random, 'float'>,
  penaltyOf: (instance: Instance) => number = () => 1,
): Instance | undefined {
  const stated = instances.map((instance) => rankOf(instance).weight);
  if (stated.every((weight) => weight === stated[0])) return undefined;
  const weights = instances.map((instance) => Math.max(smallestWeight, rankOf(instance).weight) / penaltyOf(instance));
  let left = random.float() * weights.reduce((sum, weight) => sum + weight, 0);
  return instances.find((_, index) => {
    left -= weights[index] ?? 0;
    return left < 0;
  });
}
