import { documents } from '../documents/documents.ts';

export interface ProofData {
  readonly inclusionProof?: { readonly entry?: unknown } | null;
}

/**
 * Reads the proof of a message, unverified, with that of its erasure if there is one. `ask` sends a document with the
 * message's id. The erasure has a request of its own, because most messages have none.
 */
export async function readProof(ask: (document: string) => Promise<ProofData>): Promise<unknown> {
  const { inclusionProof } = await ask(documents.proof);
  if (inclusionProof?.entry !== null) return inclusionProof;
  const data = await ask(documents.erasureProof);
  return { ...data.inclusionProof, ...inclusionProof };
}
