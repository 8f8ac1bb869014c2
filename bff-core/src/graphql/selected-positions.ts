import { type FragmentDefinitionNode, Kind, type SelectionNode, type SelectionSetNode } from 'graphql';

/**
 * A position in a result. Positions form a tree, because a string for each path would repeat the aliases, which can
 * have any length.
 */
interface SelectedPosition {
  /**
   * The names of the fields that are selected for this position. Fragments for different types can select different
   * fields.
   */
  readonly fields: Set<string>;
  /** The fragments that were expanded at this position. */
  readonly spreads: Set<string>;
  /** The child positions, by alias. */
  readonly below: Map<string, SelectedPosition>;
}

/**
 * Returns the number of positions in a result at which each field is selected, by the field's name. The cost limit has
 * already bounded what the fragments expand to.
 */
export function selectedPositions(
  root: SelectionSetNode | undefined,
  fragments: ReadonlyMap<string, FragmentDefinitionNode>,
  isIncluded: (selection: SelectionNode) => boolean = () => true,
): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  const collect = (set: SelectionSetNode | undefined, position: SelectedPosition): void => {
    for (const selection of set?.selections.filter(isIncluded) ?? []) {
      if (selection.kind === Kind.INLINE_FRAGMENT) collect(selection.selectionSet, position);
      else if (selection.kind === Kind.FIELD) {
        const { name, alias = name } = selection;
        const below = position.below.getOrInsertComputed(alias.value, newPosition);
        if (!below.fields.has(name.value)) counts.set(name.value, (counts.get(name.value) ?? 0) + 1);
        below.fields.add(name.value);
        collect(selection.selectionSet, below);
      } else if (!position.spreads.has(selection.name.value)) {
        position.spreads.add(selection.name.value);
        collect(fragments.get(selection.name.value)?.selectionSet, position);
      }
    }
  };
  collect(root, newPosition());
  return counts;
}

function newPosition(): SelectedPosition {
  return { fields: new Set(), spreads: new Set(), below: new Map() };
}
