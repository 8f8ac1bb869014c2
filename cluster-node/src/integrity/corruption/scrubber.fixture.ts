import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { ignoreProgress } from '@grapevine/shared/progress/progress.ts';
import type { CopySource } from '../../log/segment-copies.ts';
import { nodeHeadVerifier } from '../../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import type { LogStore } from '../../store/log-store.ts';
import { noParity } from '../../store/parity/no-parity.fixture.ts';
import { Repairer } from './repairer.ts';
import { Repairs, type RepairsParts } from './repairs.ts';
import { Scrubber, type ScrubberParts } from './scrubber.ts';

/** A cluster without other nodes. */
const noPeers: CopySource = async function* () {};

/** A scrubber at full speed, unless `parts` says otherwise. Call `start` to run it. */
export function createScrubber(store: LogStore, source = noPeers, parts: Partial<ScrubberParts> = {}) {
  const scrubber = new Scrubber({
    ...scrubbing(store, source, parts.parity),
    options: { bytesPerSecond: 1024 ** 3, passMs: 0, pauseMs: 1 },
    commits: () => 0,
    ...parts,
  });
  const stopping = new AbortController();
  let running: Promise<void> | undefined;
  return Object.assign(scrubber, {
    start(): void {
      running = scrubber.step(stopping.signal);
    },
    async stop(): Promise<void> {
      stopping.abort();
      await running;
    },
  });
}

/** Repairs of a node without forks, unless `parts` says otherwise. */
export function createRepairs(store: LogStore, source = noPeers, parts: Partial<RepairsParts> = {}): Repairs {
  return new Repairs({
    progress: { note: ignoreProgress },
    ...scrubbing(store, source, parts.parity),
    node: 'node-1',
    forks: () => [],
    adopt: notAdopted,
    ...parts,
  });
}

function notAdopted(): never {
  throw new Error('There are no forks.');
}

function scrubbing(store: LogStore, source: CopySource, parity = noParity) {
  const checks = { hash: nodeTreeHash, verifier: nodeHeadVerifier };
  const logger = createLogger({ name: 'test', level: 'silent' });
  const repairer = new Repairer({ store, parity, checks, source, clock: systemClock, logger });
  return { store, parity, checks, repairer, clock: systemClock, logger };
}

/** Serves the stored segments of one peer. */
export function segmentsOf(peer: LogStore): CopySource {
  return async function* (origin, seq) {
    for (const bytes of peer.segmentsFrom(origin, seq, 1)) yield { peer: 'peer', bytes };
  };
}
