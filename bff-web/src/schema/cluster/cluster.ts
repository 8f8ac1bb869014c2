import {
  type ConsistencyReport,
  consistencyReport,
  quickReport,
} from '@grapevine/bff-core/cluster-client/operators/consistency-report.ts';
import type { FieldRules } from '@grapevine/bff-core/graphql/field-rules.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import type { GraphContext } from '../../context/graph-context.ts';
import { overloadedProcesses } from '../../metric-history/overloaded-processes.ts';
import { builder } from '../builder.ts';
import { ClusterNodeType } from './cluster-node.ts';
import { ComparisonType } from './comparison.ts';
import { ConsistencyReportType } from './consistency.ts';
import { FiguresType } from './figures.ts';
import { GatewayType } from './gateway.ts';
import { HostCertificateType, HostComparisonType } from './host-comparison.ts';
import { PlannedProcessType } from './planned-process.ts';
import { ServiceType } from './service.ts';

/** Cost of a request to every node for its heads. */
const reportCost = 50;
/**
 * Milliseconds between two checks for `clusterChanged`. Together with the timeout below, changes are usually reported
 * within two seconds.
 */
const pollMs = 500;
/**
 * Timeout of each step of a check in milliseconds. A node that does not respond in time is reported as unreachable
 * until the next check.
 */
const nodeTimeoutMs = 1_000;
const repeatMs = 2_000;

/** The cluster within one GraphQL document: nodes and their consistency come from the same report. */
class ClusterSnapshot {
  readonly #context: GraphContext;
  readonly #timeoutMs: number | undefined;
  #report: Promise<ConsistencyReport> | undefined;

  constructor(context: GraphContext, timeoutMs?: number) {
    this.#context = context;
    this.#timeoutMs = timeoutMs;
  }

  report(): Promise<ConsistencyReport> {
    const { cluster, caller } = this.#context;
    this.#report ??= (
      this.#timeoutMs === undefined
        ? consistencyReport(cluster, caller)
        : quickReport(cluster, caller, this.#timeoutMs, systemClock)
    ).catch(blameAllNodes);
    return this.#report;
  }
}

/** A report needs only one node, so its failure must not name just the last node that was tried. */
function blameAllNodes(cause: unknown): never {
  if (!(cause instanceof GrapevineError) || !['UNAVAILABLE', 'UPSTREAM_TIMEOUT'].includes(cause.code)) throw cause;
  throw new GrapevineError(cause.code, 'No node responds.', { retryAfterSeconds: 1, cause });
}

const ClusterType = builder.objectRef<ClusterSnapshot>('Cluster').implement({
  fields: (t) => ({
    nodes: t.field({ type: [ClusterNodeType], resolve: async (snapshot) => [...(await snapshot.report()).nodes] }),
    contestedNames: t.idList({
      description: 'The nodes whose name a second running process has used within the last minute.',
      resolve: async (snapshot) => [...(await snapshot.report()).contestedNames],
    }),
    figures: t.field({
      type: [FiguresType],
      description:
        'Statistics of the last 15 minutes, oldest first. Their intervals are 5 s while they are being read, otherwise a minute.',
      args: { since: t.arg({ type: 'DateTime', description: 'Only intervals after this time.' }) },
      resolve: (_look, { since }, { figures }) => [...figures.since(since?.getTime() ?? 0)],
    }),
    services: t.field({
      type: [ServiceType],
      description: 'All gateways and BFFs. Empty if `bffWeb.gatewayMetrics` is not set.',
      resolve: async (_look, _args, { gateways }) => [...(await gateways.services())],
    }),
    gateways: t.field({
      type: [GatewayType],
      description:
        'The routes and instances of each gateway that responds. Empty if `bffWeb.gatewayMetrics` is not set.',
      resolve: (_look, _args, { gateways }) => gateways.reports(),
    }),
    overloaded: t.stringList({
      description:
        'The `name` of each node, and the `url` of each service, that has rejected a request for lack of CPU time in the last 10 s.',
      // This field reads the metrics of every process.
      extensions: { scope: operations.heads.scope, cost: 500 } satisfies FieldRules,
      resolve: (_look, _args, { cluster, gateways }) => overloadedProcesses(cluster, gateways),
    }),
    processes: t.field({
      type: [PlannedProcessType],
      description: 'The processes in `bffWeb.processesFile`; empty without it.',
      resolve: (_look, _args, { checkProcesses }) => checkProcesses(),
    }),
    hosts: t.field({
      type: HostComparisonType,
      description: 'Compares the hosts in `bffWeb.processesFile`. It needs no node.',
      resolve: (_look, _args, { checkHosts }) => checkHosts(),
    }),
    certificates: t.field({
      type: [HostCertificateType],
      description: 'Those of the nodes and BFFs in `bffWeb.processesFile`. Those of gateways are in `services`.',
      resolve: async (_look, _args, { checkHosts }) => [...(await checkHosts()).certificates],
    }),
    callerScopes: t.stringList({
      description: 'The scopes of the caller, so that a console can offer only the actions that they allow.',
      resolve: (_look, _args, { caller }) => [...caller.identity.scopes],
    }),
    consistency: t.field({ type: ConsistencyReportType, resolve: (snapshot) => snapshot.report() }),
    compare: t.field({
      type: ComparisonType,
      description: 'Compares two nodes by name; `a` does the comparison and verifies the signatures of `b`.',
      args: { a: t.arg.id({ required: true }), b: t.arg.id({ required: true }) },
      resolve: (_look, { a, b }, { cluster, caller }) => cluster.callAt(caller, a, 'compare', { peer: b }),
    }),
  }),
});

const rules: FieldRules = { scope: operations.heads.scope, cost: reportCost };

builder.queryField('cluster', (t) =>
  t.field({
    type: ClusterType,
    extensions: { ...rules },
    resolve: (_root, _args, context) => new ClusterSnapshot(context),
  }),
);

builder.subscriptionField('clusterChanged', (t) =>
  t.field({
    type: ClusterType,
    description: `The current state of the cluster, and the new state after every change. Changes are checked every ${pollMs} ms; those of \`disk\` do not count.`,
    extensions: { ...rules },
    args: {
      repeat: t.arg.boolean({
        description: `Whether an unchanged state is sent again after ${repeatMs} ms, so that silence shows an outage.`,
      }),
    },
    subscribe: (_root, { repeat }, context) => changes(context, repeat === true),
    resolve: (snapshot) => snapshot,
  }),
);

async function* changes(context: GraphContext, repeats: boolean): AsyncGenerator<ClusterSnapshot> {
  const { signal } = context.caller;
  let last = { state: '', atMs: 0 };
  while (signal?.aborted !== true) {
    const snapshot = new ClusterSnapshot(context, nodeTimeoutMs);
    // If the client has disconnected, an aborted check is not an error.
    const report = await snapshot.report().catch((error: unknown) => {
      if (signal?.aborted !== true) throw error;
    });
    if (report === undefined) return;
    // Free space changes all the time, also in an idle cluster.
    const state = JSON.stringify(report, (name, value: unknown) => (name === 'disk' ? undefined : value));
    const atMs = systemClock.monotonicMs();
    if (state !== last.state || (repeats && atMs - last.atMs >= repeatMs)) {
      last = { state, atMs };
      yield snapshot;
    }
    await pause(pollMs, signal);
  }
}
