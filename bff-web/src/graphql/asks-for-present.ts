import { fragmentsOf } from '@grapevine/bff-core/graphql/document-limits.ts';
import { selectedPositions } from '@grapevine/bff-core/graphql/selected-positions.ts';
import { type DocumentNode, visit } from 'graphql';

/**
 * Whether a document selects the token of a page without its messages. Such a token is where a subscription to any
 * topic starts, so it must be new. The token of a cached page is as old as the page: other topics may have changed
 * since.
 */
export function asksForPresent(document: DocumentNode): boolean {
  const fragments = fragmentsOf(document);
  let asks = false;
  visit(document, {
    Field({ name, selectionSet }) {
      if (name.value !== 'messages') return;
      const selected = selectedPositions(selectionSet, fragments);
      asks ||= selected.has('consistencyToken') && !selected.has('edges');
    },
  });
  return asks;
}
