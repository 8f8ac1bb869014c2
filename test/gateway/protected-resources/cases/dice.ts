import { SeededRandom } from '@grapevine/shared/ports/random.ts';

/** Random choices that a seed repeats. */
export class Dice extends SeededRandom {
  chance(probability: number): boolean {
    return this.float() < probability;
  }

  pick<Item>(items: readonly Item[]): Item {
    const item = items[this.below(items.length)];
    if (item === undefined) throw new Error('There is nothing to pick from.');
    return item;
  }

  /** Returns a seed for other dice. */
  seed(): number {
    return this.below(2 ** 32);
  }
}
