import { type NodeSpace, nodeSpaceSchema } from '@grapevine/shared/contracts/cluster/node-space.ts';
import { type Health, healthOf } from '@grapevine/shared/health/cluster-health.ts';
import type { ProcessFacts } from '@grapevine/shared/health/process-problems.ts';
import { forbiddenGroups, readGroups } from '@grapevine/shared/health/read-groups.ts';
import type { Finding } from '@grapevine/shared/verifier/agreement/finding.ts';
import { useContext } from 'preact/hooks';
import { useAgreement } from '../proof/use-agreement.ts';
import type { Cluster } from './cluster.ts';
import { ask, send } from './graphql.ts';
import { Scopes, useMay } from './permissions.ts';
import type { Sampled } from './use-figures.ts';
import { type Asked, usePolledQuery, usePolledRead } from './use-query.ts';

export interface ShownHealth extends Health {
  readonly finding: Finding;
  /** Whether some part has not been read yet. */
  readonly isLoading: boolean;
  readonly processes: readonly ProcessFacts[];
  readonly space: Asked<NodeSpace[]>;
}

/** Reads and proves what the health of the cluster depends on, and keeps it up to date. */
export function useHealth({ nodes, consistency }: Cluster, { services, problem }: Sampled): ShownHealth {
  const finding = useAgreement(nodes);
  const space = usePolledRead(readSpace, 'space', {});
  const gateways = usePolledQuery('gateways', {});
  const hosts = usePolledQuery('hosts', {});
  // Errors of this query are not shown, because the query `space` then fails too, and its error is shown.
  const names = usePolledQuery('contestedNames', {});
  // Errors of the next two queries are not shown either. A bff-web of 0.7.0 refuses both queries, and any other failure
  // also affects the query `space`.
  const overloaded = usePolledQuery('overloaded', {});
  const certificates = usePolledQuery('certificates', {});
  const may = useMay();
  const areScopesKnown = useContext(Scopes).length > 0;
  const mayInspect = may('cluster:inspect') || may('queues:work');
  const readQueues = async () => (mayInspect ? readGroups(send) : areScopesKnown ? forbiddenGroups : undefined);
  const { data: queues } = usePolledRead(readQueues, 'groups', { mayInspect, areScopesKnown });
  const processes = gateways.data?.cluster.processes ?? [];
  const health = healthOf({
    nodes: nodes.map((node) => {
      const { disk = null, pruning = null } = space.data?.find(({ name }) => name === node.name) ?? {};
      return { ...node, disk, pruning };
    }),
    consistency,
    finding,
    services,
    processes,
    hosts: hosts.data?.cluster.hosts,
    contestedNames: names.data?.cluster.contestedNames,
    overloaded: overloaded.data?.cluster.overloaded,
    certificates: certificates.data?.cluster.certificates,
    gateways: gateways.data?.cluster.gateways ?? [],
    groups: queues?.groups ?? [],
    unchecked: queues?.unchecked,
    nowMs: Date.now(),
  });
  const gatewayProblem = gateways.problem ?? problem;
  const unchecked = [
    space.problem && `The disks could not be checked: ${space.problem.message}`,
    gatewayProblem && `The gateways could not be checked: ${gatewayProblem.message}`,
    hosts.problem && `The hosts could not be compared: ${hosts.problem.message}`,
    ...health.unchecked,
  ].filter((sentence) => typeof sentence === 'string');
  const isLoading = [
    queues,
    services ?? problem,
    space.data ?? space.problem,
    gateways.data ?? gateways.problem,
    hosts.data ?? hosts.problem,
    names.data ?? names.problem,
    overloaded.data ?? overloaded.problem,
    certificates.data ?? certificates.problem,
  ].includes(undefined);
  return { ...health, finding, unchecked, isLoading, processes, space };
}

/**
 * In GraphQL, the reason that holds up pruning is any string. The schema narrows it to the reasons that problems have
 * words for.
 */
async function readSpace(): Promise<NodeSpace[]> {
  return nodeSpaceSchema.array().parse((await ask('space', {})).cluster.nodes);
}
