import type { Holdings, PruningState } from '@grapevine/shared/contracts/cluster/pruning-api.ts';

/** Another member, as pruning uses it. Its methods reject with a `GrapevineError` if it cannot be reached. */
export interface PruningPeer {
  /** Undefined if the member is of a release before 0.4.0. */
  pruningState(): Promise<PruningState | undefined>;
  holdings(origin: string, from: number): Promise<Holdings>;
}
