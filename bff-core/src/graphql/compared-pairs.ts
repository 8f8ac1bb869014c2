import { type DocumentNode, Kind, type SelectionNode, type SelectionSetNode } from 'graphql';
import { fragmentsOf } from './document-limits.ts';

/** A position in a result, such as `topic.messages`, as a part of a document selects it. */
interface ComparedPosition {
  /**
   * The fields and spreads that select this position. Each selector counts once, even if several fragments lead to it.
   */
  readonly selectors: ReadonlySet<SelectionNode>;
  /** The child positions, by alias. */
  readonly below: ReadonlyMap<string, ComparedPosition>;
}

const empty: ComparedPosition = { selectors: new Set(), below: new Map() };

/**
 * Counts the pairs of fields or fragments that select the same position of a result, and stops soon after `most` pairs.
 * graphql-js compares each such pair, to check that the two can be merged, so repetitions take quadratic time. This
 * function takes less time, because it multiplies counts instead of forming pairs.
 */
export function countComparedPairs(document: DocumentNode, most: number): number {
  const fragments = fragmentsOf(document);
  const known = new Map<SelectionSetNode, ComparedPosition>();
  let pairs = 0;

  const merge = (parts: ReadonlySet<ComparedPosition>): ComparedPosition => {
    const [first = empty] = parts;
    if (parts.size === 1 || pairs > most) return first;
    const selectors = new Set<SelectionNode>();
    const byAlias = new Map<string, Set<ComparedPosition>>();
    for (const part of parts) {
      const before = selectors.size;
      for (const selector of part.selectors) selectors.add(selector);
      const added = selectors.size - before;
      // Each new selector forms a pair with each earlier selector. A selector that was seen before adds 1, and so does
      // each child field of `part` except the first, because graphql-js looks them up again at each fragment spread.
      pairs += before * added + (part.selectors.size - added) + Math.max(part.below.size - 1, 0);
      for (const [alias, position] of part.below) byAlias.getOrInsertComputed(alias, () => new Set()).add(position);
    }
    return { selectors, below: new Map(byAlias.entries().map(([alias, positions]) => [alias, merge(positions)])) };
  };

  const selectedBy = (selector: SelectionNode, set: SelectionSetNode | undefined): ComparedPosition => {
    const { selectors, below } = positionOf(set);
    pairs += selectors.size;
    return { selectors: new Set(selectors).add(selector), below };
  };

  const collect = (set: SelectionSetNode, parts: Set<ComparedPosition>): Set<ComparedPosition> => {
    for (const selection of set.selections) {
      if (selection.kind === Kind.INLINE_FRAGMENT) collect(selection.selectionSet, parts);
      else if (selection.kind === Kind.FRAGMENT_SPREAD)
        parts.add(selectedBy(selection, fragments.get(selection.name.value)?.selectionSet));
      else {
        const { name, alias = name, selectionSet } = selection;
        parts.add({ ...empty, below: new Map([[alias.value, selectedBy(selection, selectionSet)]]) });
      }
    }
    return parts;
  };

  const positionOf = (set: SelectionSetNode | undefined): ComparedPosition => {
    if (set === undefined || pairs > most) return empty;
    if (!known.has(set)) {
      // A cycle of fragments ends here. Another rule refuses the cycle.
      known.set(set, empty);
      known.set(set, merge(collect(set, new Set())));
    }
    return known.get(set) ?? empty;
  };

  for (const definition of document.definitions) if ('selectionSet' in definition) positionOf(definition.selectionSet);
  return pairs;
}
