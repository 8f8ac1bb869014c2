import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Replica } from '../../cluster-node/src/replication/core/replica.ts';
import { nodeTreeHash } from '../../cluster-node/src/replication/crypto/node-tree-hash.ts';
import { Comparison } from '../../cluster-node/src/storage/lifecycle/comparison/comparison.ts';
import { Members } from '../../cluster-node/src/storage/lifecycle/members/members.ts';
import type { Peer } from '../../cluster-node/src/storage/lifecycle/members/roll-call.ts';
import { Pruning } from '../../cluster-node/src/storage/lifecycle/pruning/pruning.ts';
import type { IndexedLogStore } from '../../cluster-node/src/storage/views/indexed-log-store.ts';
import { rulesOf } from './retention.ts';
import type { Environment, SimNode } from './sim-node.ts';

/** Nodes whose clocks differ by more reject each other's requests, in milliseconds. */
const maxSkewMs = 30_000;
/** Less than real nodes send at once, so that fetching takes several requests. */
const batchBytes = 1_024;

/** The parts of a node that ask the other members before they destroy anything. */
export interface Agreement {
  readonly members: Members;
  readonly comparison: Comparison;
  readonly pruning: Pruning;
}

/** The node's own parts without their timers. Requests to other nodes take no time, and fail across a partition. */
export function agreementOf(
  machine: SimNode,
  world: Environment,
  { store, replica, clock }: { readonly store: IndexedLogStore; readonly replica: Replica; readonly clock: Clock },
): Agreement {
  const settings = { ...world.settings, ...machine.rules };
  const common = {
    pruneAfterSeconds: settings.pruneAfterSeconds || undefined,
    rules: rulesOf(settings),
    store,
    views: store.views,
    replica,
    checks: { hash: nodeTreeHash, verifier: world.signatures.verifier },
  };
  const members = new Members({
    ...common,
    voters: [],
    forgetAfterMs: settings.forgetAfterMs,
    clock,
    peerNamed(name) {
      const member = replica.membership.reachable().find((one) => one.name === name);
      const peer = member && world.node(member.http.port);
      return peer !== undefined && world.connected(machine, peer) ? peerOf(peer, clock) : undefined;
    },
  });
  const comparison = new Comparison({
    ...common,
    members,
    erasures: store.erasures,
    pause: () => Promise.resolve(),
    async setAside(messages) {
      for (const { id } of messages) machine.setAside.add(id);
    },
    requireRoom: () => undefined,
    onFetched: (messages) => world.situations.reached('hole filled', messages),
    retire: () => machine.moveToNewOrigin(),
  });
  return { members, comparison, pruning: new Pruning({ ...common, members, comparison, onDamage: () => undefined }) };
}

/** Whether the node's status says that it may show erased messages, or lack retained ones that it could fetch. */
export function reportsComparison({ process }: SimNode): boolean {
  const { leftovers = null, holes = null } = process?.comparison?.report() ?? {};
  return leftovers !== null || holes?.pruned === 0;
}

/** Whether the node's status says that no majority decides on some of its messages. */
export function asksForDecision({ process }: SimNode): boolean {
  return process?.comparison?.report().leftovers?.needsDecision === true;
}

function peerOf({ process, clock, disk }: SimNode, callersClock: Clock): Peer | undefined {
  const comparison = process?.comparison;
  if (process === undefined || comparison === undefined) return undefined;
  const refuses = (): boolean => Math.abs(clock.wallMs() - callersClock.wallMs()) > maxSkewMs;
  const unlessRefused = async <Result>(respond: () => Result | Promise<Result>): Promise<Result> => {
    if (refuses()) throw new GrapevineError('UPSTREAM_FAILED', 'The clocks differ.');
    return respond();
  };
  return {
    rollCall: async () => ({
      wallMs: clock.wallMs(),
      state: refuses() ? 'refused' : (comparison.state() ?? 'earlier-release'),
    }),
    holdings: (origin, from) => unlessRefused(() => comparison.holdings(origin, from)),
    segmentsFrom: (origin, from) =>
      unlessRefused(async () => {
        await process.bodies.fetchSegment(origin, from);
        return disk.log.segmentsFrom(origin, from, batchBytes);
      }),
  };
}
