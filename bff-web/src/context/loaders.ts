import type { Caller } from '@grapevine/bff-core/cluster-client/caller.ts';
import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import type { MessageProof } from '@grapevine/shared/contracts/cluster/proof.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { Message } from '@grapevine/shared/contracts/messages/message.ts';
import DataLoader from 'dataloader';

/**
 * Loaders of one request, which fetch repeated objects only once. Objects that the consistency token covers are never
 * reported as missing.
 */
export interface Loaders {
  /** Messages by id, in batches; `undefined` if no node has the message. Throws `ERASED` for erased messages. */
  readonly messages: DataLoader<string, Message | undefined>;
  /** Proofs by message id. Nodes return one proof per request, so there are no batches. */
  readonly proofs: DataLoader<string, MessageProof | undefined>;
}

export function createLoaders(cluster: ClusterClient, caller: Caller, consistency: string | undefined): Loaders {
  return {
    messages: new DataLoader<string, Message | undefined>((ids) => cluster.messagesByIds(caller, ids, consistency), {
      maxBatchSize: limits.idsPerRead,
    }),
    proofs: new DataLoader((ids) =>
      Promise.all(ids.map((id) => cluster.proof(caller, id, consistency).catch(asError))),
    ),
  };
}

/** Returns an error as a value, so that the loader fails only for its key. */
function asError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}
