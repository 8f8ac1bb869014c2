import type { HeadSigner, HeadVerifier } from '@grapevine/shared/log/head.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import type { LogStore } from '../../store/log-store.ts';

/** The part of the log that the core reads. It writes through `commit` effects. */
export type LogReader = Pick<LogStore, 'heads' | 'segmentsFrom' | 'tree' | 'closedLogs'>;

/** The time on both clocks, passed to the core with every event. */
export interface Now {
  readonly wallMs: number;
  readonly monotonicMs: number;
}

/** What the rest of a node reports to the peers by gossip. */
export interface NodeReports {
  /** See `Nudge.recognizedSlots`. */
  recognizedSlots(origin: string): bigint;
  /** Whether the work queues find this node too slow. Callers should then use other nodes, as during a catch-up. */
  isSlow(): boolean;
  /** Only the node's store notices a write that hangs. */
  hasDiskTrouble(): boolean;
}

/** The dependencies of the core. All are deterministic except `random`, which can be seeded. */
export interface CorePorts {
  readonly log: LogReader;
  readonly hash: TreeHash;
  readonly verifier: HeadVerifier;
  readonly signer: HeadSigner;
  readonly random: Random;
  /** Absent if a replica is simulated without a node. */
  readonly reports?: NodeReports;
}
