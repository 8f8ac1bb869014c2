/**
 * Every GraphQL document that the library sends. bff-web executes them even if it allows only persisted operations, so
 * none may do more than the caller's scopes allow by the other APIs. Servers of the previous release reject a document
 * with a field or argument that they do not know, even if it is unused. So a new feature gets a separate document.
 */
import { messageAddedOf, pageArguments, pageOf, pageVariables, placedFields, selectedMessageAddedOf } from './parts.ts';
import * as documents from './texts.ts';

export { documents };

/** Returns the form of a subscription to messages or erasures that can fail with `HISTORY_EXPIRED`. */
export const failingIfExpired = (document: string): string =>
  document.replace('since: $since', '$&, failIfExpired: true');

/** The `failingIfExpired` form of each subscription that any release of the library sends. */
export const failingDocuments = (): string[] =>
  [
    documents.messageAdded,
    documents.selectedMessageAdded,
    documents.messageErased,
    documents.selectedMessageErased,
  ].map(failingIfExpired);

/**
 * The documents that only the command line and the console send. This is a function, so that the bundles of
 * applications leave them out.
 */
export const placedDocuments = () => ({
  page: `query (${pageVariables}) { messages(${pageArguments}) { ${pageOf(placedFields)} } }`,
  messageAdded: messageAddedOf(placedFields),
  selectedMessageAdded: selectedMessageAddedOf(placedFields),
});
