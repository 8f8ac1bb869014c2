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

/** The dependencies of the core. All are deterministic except `random`, which can be seeded. */
export interface CorePorts {
  readonly log: LogReader;
  readonly hash: TreeHash;
  readonly verifier: HeadVerifier;
  readonly signer: HeadSigner;
  readonly random: Random;
}
