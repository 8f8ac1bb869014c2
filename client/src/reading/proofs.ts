import { documents } from '../documents/documents.ts';

export interface ProofData {
  readonly inclusionProof?: { readonly entry?: unknown } | null;
}

/**
 * Reads the proof of a message, unverified, with the proof of its erasure if it was erased. `ask` sends a document with
 * the message's id. The erasure's proof takes a second request, because most messages are not erased.
 */
export async function readProof(ask: (document: string) => Promise<ProofData>): Promise<unknown> {
  const { inclusionProof } = await ask(documents.proof);
  if (inclusionProof?.entry !== null) return inclusionProof;
  const data = await ask(documents.erasureProof);
  return { ...data.inclusionProof, ...inclusionProof };
}
