import { nodeTreeHash } from '../../cluster-node/src/replication/crypto/node-tree-hash.ts';
import { isArchiveFailure } from '../../cluster-node/src/storage/archive/archive-failure.ts';
import { ArchiveReader } from '../../cluster-node/src/storage/archive/archive-reader.ts';
import { Archiver } from '../../cluster-node/src/storage/archive/archiving/archiver.ts';
import type { Bodies } from '../../cluster-node/src/storage/archive/bodies.ts';
import { BrokenObjects } from '../../cluster-node/src/storage/archive/broken-objects.ts';
import type { Members } from '../../cluster-node/src/storage/lifecycle/members/members.ts';
import { noWork } from '../../cluster-node/src/storage/lifecycle/retention/unfinished-work.ts';
import type { IndexedLogStore } from '../../cluster-node/src/storage/views/indexed-log-store.ts';
import { unheard } from './retention.ts';
import type { Environment, SimNode } from './sim-node.ts';

/**
 * The archiver's monotonic clock runs this many times as fast as simulated time. The quarter of an hour between its
 * passes over expired messages then takes three seconds, and fits into a run.
 */
const speedUp = 300;

/** What a process does with the archive. */
export interface Archiving {
  readonly bodies: Bodies;
  /** Does all background work that is due. */
  readonly pass: () => Promise<void>;
}

/** The node's own archiver and reader without their timers. Undefined in a cluster without an archive. */
export function archivingOf(
  machine: SimNode,
  world: Environment,
  { store, members }: { readonly store: IndexedLogStore; readonly members: Members },
): Archiving | undefined {
  const { archive, settings } = world;
  const { clock } = members;
  if (archive === undefined) return undefined;
  const common = { archive, broken: new BrokenObjects(store), hash: nodeTreeHash, logger: unheard };
  const reader = new ArchiveReader({ ...common, data: store.flushed, clock });
  store.restoreWith((segment) => reader.segment(segment));
  const archiver = new Archiver({
    ...common,
    store,
    clock: {
      wallMs: () => clock.wallMs(),
      monotonicMs: () => speedUp * clock.monotonicMs(),
      setTimer: (...timer) => clock.setTimer(...timer),
    },
    erasedEverywhere: (origin, seqs) => members.erasedEverywhere(origin, seqs),
    async *copies(origin, seq) {
      for (const bytes of world.copies(machine, origin, seq)) yield { peer: 'a peer', bytes };
    },
    usedBytes: () => 0,
    ownOrigin: machine.signer.origin,
    options: { removeAfterSeconds: settings.archiveAfterSeconds },
    work: noWork,
    onDamage: () => undefined,
    onErased: () => reader.clear(),
  });
  const pass = async (): Promise<void> => {
    try {
      await archiver.step();
      await archiver.repair(new AbortController().signal);
    } catch (error) {
      // Another node has changed an object at the same time: the next pass tries again.
      if (!isArchiveFailure(error)) throw error;
    }
  };
  return { bodies: reader, pass };
}
