import type { ProofRequest, StatementRequest } from '../../contracts/cluster/audit.ts';

/** The calls that a proof of agreement needs. Their responses are not trusted. */
export interface AgreementSource {
  /** Rejects with the code `FORBIDDEN` if the caller may not read the heads. */
  statement(request: StatementRequest, withHeads: boolean): Promise<unknown>;
  /** Returns one consistency proof per request. */
  proofs(requests: readonly ProofRequest[]): Promise<unknown>;
  /** Returns `{name, heads}` of each node, which no node has signed. */
  reportedHeads(): Promise<unknown>;
}

/** The randomness and time that a proof of agreement needs. */
export interface AgreementPorts {
  /** Returns 32 hexadecimal digits that cannot be predicted. */
  nonce(): string;
  /** Never goes back, and includes the time for which the machine has slept. */
  nowMs(): number;
}
