import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Replica } from '../../cluster-node/src/replication/core/replica.ts';
import { nodeTreeHash } from '../../cluster-node/src/replication/crypto/node-tree-hash.ts';
import { Pruning } from '../../cluster-node/src/storage/pruning/pruning.ts';
import type { IndexedLogStore } from '../../cluster-node/src/storage/views/indexed-log-store.ts';
import { rulesOf } from './retention.ts';
import type { Environment, SimNode } from './sim-node.ts';

/** The node's own pruning without its timers. Requests to other nodes take no time, and fail across a partition. */
export function pruningOf(
  machine: SimNode,
  world: Environment,
  { store, replica, clock }: { readonly store: IndexedLogStore; readonly replica: Replica; readonly clock: Clock },
): Pruning {
  const settings = { ...world.settings, ...machine.rules };
  return new Pruning({
    afterSeconds: settings.pruneAfterSeconds || undefined,
    forgetAfterMs: settings.forgetAfterMs,
    rules: rulesOf(settings),
    store,
    views: store.views,
    erasures: store.erasures,
    replica,
    checks: { hash: nodeTreeHash, verifier: world.signatures.verifier },
    clock,
    peerNamed(name) {
      const member = replica.membership.reachable().find((one) => one.name === name);
      const peer = member && world.node(member.http.port);
      const pruning = peer !== undefined && world.connected(machine, peer) ? peer.process?.pruning : undefined;
      if (pruning === undefined) return undefined;
      return { pruningState: async () => pruning.state(), holdings: async (...place) => pruning.holdings(...place) };
    },
    async setAside(messages) {
      for (const { id } of messages) machine.setAside.add(id);
    },
    retire: () => machine.moveToNewOrigin(),
    onDamage: () => undefined,
  });
}

/** Whether the node's status says that it may have missed erasures, and has not found out which. */
export function reportsOpenComparison({ process }: SimNode): boolean {
  return process?.pruning?.state().isReconciled === false;
}
