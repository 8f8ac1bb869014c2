import { documents } from '../documents/documents.ts';

/** The error codes of 0.7.0 servers, because they know neither the field nor its document. */
const unknownDocumentCodes: readonly unknown[] = ['GRAPHQL_VALIDATION_FAILED', 'OPERATION_NOT_ALLOWED'];

/**
 * Returns whether the caller may read all topics that a name or pattern selects; true if the server cannot tell. `ask`
 * sends a document with that name or pattern as `topic`.
 */
export async function mayRead(ask: (document: string) => Promise<{ readonly mayRead: boolean }>): Promise<boolean> {
  try {
    return (await ask(documents.mayRead)).mayRead;
  } catch (error) {
    if (unknownDocumentCodes.includes(Object(error).code)) return true;
    throw error;
  }
}
