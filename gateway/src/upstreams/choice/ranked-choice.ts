/**
 * Instances are ranked as by SRV records (RFC 2782): the working instances with the lowest priority get the requests,
 * by weight.
 */
import type { Random } from '@grapevine/shared/ports/random.ts';

export interface Rank {
  /** Lower priorities are used first. */
  readonly priority: number;
  /** Share of the requests among instances of the same priority. */
  readonly weight: number;
}

/** The rank of instances for which no rank is stated. */
export const unranked: Rank = { priority: 0, weight: 1 };

/** Returns the rank for a weight in a list or a file, where 0 marks a standby. */
export function rankByWeight(weight = unranked.weight): Rank {
  return { priority: weight === 0 ? 1 : 0, weight };
}

/** Returns all items that have the lowest number. */
export function lowest<Item>(items: readonly Item[], numberOf: (item: Item) => number): readonly Item[] {
  const numbers = items.map(numberOf);
  const least = Math.min(...numbers);
  return items.filter((_, index) => numbers[index] === least);
}

/** Used instead of a weight of 0, which means "a very small chance of being selected". */
export const smallestWeight = 0.01;

/**
 * Returns a random instance by its weight, which `adjust` may change; undefined when all weights are equal, so that
 * load and latency can decide.
 */
export function chooseByWeight<Instance>(
  instances: readonly Instance[],
  rankOf: (instance: Instance) => Rank,
  random: Pick<Random, 'float'>,
  adjust = (_instance: Instance, weight: number, _largest: number): number => weight,
): Instance | undefined {
  const stated = instances.map((instance) => rankOf(instance).weight);
  if (stated.every((weight) => weight === stated[0])) return undefined;
  const largest = Math.max(...stated);
  const weights = instances.map((one) => adjust(one, Math.max(smallestWeight, rankOf(one).weight), largest));
  let left = random.float() * weights.reduce((sum, weight) => sum + weight, 0);
  return instances.find((_, index) => {
    left -= weights[index] ?? 0;
    return left < 0;
  });
}
