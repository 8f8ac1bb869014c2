import { type DocumentNode, Kind, type SelectionSetNode } from 'graphql';
import { fragmentsOf } from './document-limits.ts';

/** A place in a result, as a part of a document selects it. */
interface Place {
  /** How many fields and fragments select it. */
  readonly selectors: number;
  /** By alias. */
  readonly below: ReadonlyMap<string, Place>;
}

const leaf: Place = { selectors: 1, below: new Map() };

/**
 * Counts the pairs of fields or fragments that select the same place of a result, and stops soon after `most`.
 * graphql-js compares each such pair, to check that the two can be merged, so repetitions take quadratic time. This
 * takes less, because it multiplies counts instead of forming pairs.
 */
export function countComparedPairs(document: DocumentNode, most: number): number {
  const fragments = fragmentsOf(document);
  const known = new Map<SelectionSetNode, Place>();
  let pairs = 0;

  const merge = (parts: readonly Place[]): Place => {
    if (parts.length === 1 || pairs > most) return parts[0] ?? leaf;
    let selectors = 0;
    const byAlias = new Map<string, Place[]>();
    for (const part of parts) {
      // The further fields of a fragment count too, because they are copied wherever it is spread.
      pairs += selectors * part.selectors + Math.max(part.below.size - 1, 0);
      selectors += part.selectors;
      for (const [alias, place] of part.below) byAlias.getOrInsertComputed(alias, () => []).push(place);
    }
    return { selectors, below: new Map(byAlias.entries().map(([alias, places]) => [alias, merge(places)])) };
  };

  const collect = (set: SelectionSetNode, parts: Place[]): Place[] => {
    for (const selection of set.selections) {
      if (selection.kind === Kind.INLINE_FRAGMENT) collect(selection.selectionSet, parts);
      else if (selection.kind === Kind.FRAGMENT_SPREAD)
        parts.push(placeOf(fragments.get(selection.name.value)?.selectionSet));
      else {
        const { name, alias = name, selectionSet } = selection;
        parts.push({ selectors: 0, below: new Map([[alias.value, placeOf(selectionSet)]]) });
      }
    }
    return parts;
  };

  const placeOf = (set: SelectionSetNode | undefined): Place => {
    if (set === undefined) return leaf;
    if (!known.has(set)) {
      // A cycle of fragments ends here. Another rule refuses it.
      known.set(set, leaf);
      known.set(set, merge(collect(set, [leaf])));
    }
    return known.get(set) ?? leaf;
  };

  for (const definition of document.definitions) if ('selectionSet' in definition) placeOf(definition.selectionSet);
  return pairs;
}
