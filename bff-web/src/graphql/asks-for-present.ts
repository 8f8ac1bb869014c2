import { fragmentsOf } from '@grapevine/bff-core/graphql/document-limits.ts';
import {
  type DocumentNode,
  type FragmentDefinitionNode,
  Kind,
  type SelectionNode,
  type SelectionSetNode,
  visit,
} from 'graphql';

/**
 * Whether a document may select the token of a page without its messages. Such a token is where a subscription to any
 * topic starts, so it must be new. The token of a cached page is as old as the page: other topics may have changed
 * since.
 */
export function asksForPresent(document: DocumentNode): boolean {
  const fragments = fragmentsOf(document);
  let asks = false;
  visit(document, {
    Field({ name, selectionSet }) {
      if (name.value !== 'messages') return;
      const possible = fieldNames(selectionSet, fragments);
      const certain = fieldNames(selectionSet, fragments, ({ directives = [] }) => directives.length === 0);
      asks ||= possible.has('consistencyToken') && !certain.has('edges');
    },
  });
  return asks;
}

/**
 * Returns the names of the fields that a selection set and its fragments select. The levels below are not visited: no
 * cost limit bounds what they expand to in the operations that are not executed.
 */
function fieldNames(
  root: SelectionSetNode | undefined,
  fragments: ReadonlyMap<string, FragmentDefinitionNode>,
  isIncluded: (selection: SelectionNode) => boolean = () => true,
): ReadonlySet<string> {
  const names = new Set<string>();
  // The set grows during the loop, and takes each fragment once.
  const sets = new Set([root]);
  for (const set of sets) {
    for (const selection of set?.selections.filter(isIncluded) ?? []) {
      if (selection.kind === Kind.FIELD) names.add(selection.name.value);
      else if (selection.kind === Kind.INLINE_FRAGMENT) sets.add(selection.selectionSet);
      else sets.add(fragments.get(selection.name.value)?.selectionSet);
    }
  }
  return names;
}
