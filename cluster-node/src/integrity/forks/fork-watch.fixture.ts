import type { Fork, Member } from '@grapevine/shared/contracts/node-api.ts';
import { nodeRoot } from '@grapevine/shared/log/node-root.fixture.ts';
import { peaks } from '@grapevine/shared/merkle/geometry.ts';
import { consistencyProof } from '@grapevine/shared/merkle/tree-reader.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { nodeHeadVerifier } from '../../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import type { ClusterNode } from '../../node/cluster-node.ts';
import type { DataCorruption } from '../../store/corruption.ts';
import type { LogStore } from '../../store/log-store.ts';
import { ForkWatch, type ForkWatchParts, type PeerHistory } from './fork-watch.ts';
import { headToJson } from './signed-head.ts';

export interface WatchedNode {
  readonly members: () => readonly Member[];
  /** Default: the names of `members`. */
  readonly roster?: { readonly names: readonly string[] };
  readonly onFork?: (fork: Fork) => void;
  readonly onCorruption?: (corruption: DataCorruption) => void;
}

/** Watches a store as `node-1`. */
export function createForkWatch(
  store: LogStore,
  { members, roster, onFork = () => undefined, onCorruption = () => undefined }: WatchedNode,
  historyOf: (peer: Member) => PeerHistory,
  timing: Partial<Pick<ForkWatchParts, 'intervalMs' | 'clock'>> = {},
): ForkWatch {
  const head: ClusterNode['head'] = (origin) => store.heads().find((one) => one.origin === origin);
  const root = { node: 'node-1', origin: '0'.repeat(32), messages: 0, origins: 0, token: '' };
  const node = {
    name: 'node-1',
    log: store,
    head,
    members,
    roster: roster ?? {
      get names() {
        return members().map(({ name }) => name);
      },
    },
    root: () => ({ ...root, root: rootOf(store) }),
    suspect: onCorruption,
  };
  return new ForkWatch({
    node,
    store,
    checks: { hash: nodeTreeHash, verifier: nodeHeadVerifier },
    historyOf,
    intervalMs: 100,
    random: new SeededRandom(1),
    clock: systemClock,
    logger: createLogger({ name: 'test', level: 'silent' }),
    onFork,
    ...timing,
  });
}

/** The API of a peer that has this store. Its responses are not verified. */
export function historyOf(store: LogStore): PeerHistory {
  return {
    root: async () => rootOf(store),
    heads: async () => ({ heads: store.heads().map(headToJson) }),
    treeOf: (origin) => {
      const tree = store.tree(origin);
      return {
        peaks: async (size) => peaks(size).map(({ level, index }) => tree.node(level, index)),
        below: async ({ level, index }, depth) => {
          const nodes = Array.from({ length: 2 ** depth }, (_, i) => tree.node(level - depth, index * 2 ** depth + i));
          return new Uint8Array(Buffer.concat(nodes));
        },
        consistency: async (from, to) => consistencyProof(tree, nodeTreeHash, from, to),
      };
    },
  };
}

function rootOf(store: LogStore): string {
  return nodeRoot(nodeTreeHash, store.heads()).toHex();
}
