import type { Random } from '@grapevine/shared/ports/random.ts';
import type { Drawing } from '../acts/act-kind.ts';
import type { Settings } from './plan.ts';

/** Draws the parameters of acts for a cluster with these settings. */
export function drawingOf(random: Random, settings: Settings): Drawing {
  const { nodes } = settings;
  return {
    random,
    settings,
    node: () => random.below(nodes),
    someNodes() {
      const shuffled = Array.from({ length: nodes }, (_, index) => ({ index, at: random.float() }));
      shuffled.sort((a, b) => a.at - b.at);
      return shuffled.slice(0, 1 + random.below(Math.max(1, nodes - 1))).map(({ index }) => index);
    },
    between: (leastMs, mostMs) => leastMs + random.below(mostMs - leastMs + 1),
  };
}

/** Draws one of the items. */
export function pick<Item>(random: Random, items: readonly [Item, ...Item[]]): Item {
  return items[random.below(items.length)] ?? items[0];
}
