import { type FragmentDefinitionNode, Kind, type SelectionNode, type SelectionSetNode } from 'graphql';

/**
 * Returns, by the names of fields, at how many places of a result each is selected. The cost limit has bounded what the
 * fragments expand to.
 */
export function selectedPlaces(
  root: SelectionSetNode | undefined,
  fragments: ReadonlyMap<string, FragmentDefinitionNode>,
  isIncluded: (selection: SelectionNode) => boolean = () => true,
): ReadonlyMap<string, number> {
  const places = new Map<string, Set<string>>();
  const spread = new Set<string>();
  const collect = (set: SelectionSetNode | undefined, path: string): void => {
    for (const selection of set?.selections.filter(isIncluded) ?? []) {
      if (selection.kind === Kind.INLINE_FRAGMENT) collect(selection.selectionSet, path);
      else if (selection.kind === Kind.FIELD) {
        const { name, alias = name } = selection;
        const place = `${path}.${alias.value}`;
        places.getOrInsert(name.value, new Set()).add(place);
        collect(selection.selectionSet, place);
      } else if (!spread.has(`${path} ${selection.name.value}`)) {
        spread.add(`${path} ${selection.name.value}`);
        collect(fragments.get(selection.name.value)?.selectionSet, path);
      }
    }
  };
  collect(root, '');
  return new Map(places.entries().map(([name, paths]) => [name, paths.size]));
}
