import { type NodeSpace, nodeSpaceSchema } from '@grapevine/shared/contracts/cluster/node-space.ts';
import { type Health, healthOf } from '@grapevine/shared/health/cluster-health.ts';
import { readGroups } from '@grapevine/shared/health/read-groups.ts';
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
  /** Sentences about the parts of the cluster whose problems are not known. */
  readonly unchecked: readonly string[];
  readonly space: Asked<NodeSpace[]>;
}

/** Reads and proves what the health of the cluster depends on, and keeps it up to date. */
export function useHealth({ nodes, consistency }: Cluster, { services, problem }: Sampled): ShownHealth {
  const finding = useAgreement(nodes);
  const space = usePolledRead(readSpace, 'space', {});
  const gateways = usePolledQuery('gateways', {});
  const may = useMay();
  const areScopesKnown = useContext(Scopes).length > 0;
  const mayInspect = may('cluster:inspect') || may('queues:work');
  const { data: queues } = usePolledRead(async () => (mayInspect ? readGroups(send) : undefined), 'groups', {
    mayInspect,
  });
  const health = healthOf({
    nodes: nodes.map((node) => {
      const { disk = null, pruning = null } = space.data?.find(({ name }) => name === node.name) ?? {};
      return { ...node, disk, pruning };
    }),
    consistency,
    finding,
    services,
    gateways: gateways.data?.cluster.gateways ?? [],
    groups: queues?.groups ?? [],
    nowMs: Date.now(),
  });
  const gatewayProblem = gateways.problem ?? problem;
  const unchecked = [
    space.problem && `The disks could not be checked: ${space.problem.message}`,
    gatewayProblem && `The gateways could not be checked: ${gatewayProblem.message}`,
    gateways.data?.cluster.services.length === 0 &&
      'Gateways and BFFs are not checked: bffWeb.gatewayMetrics is not set.',
    areScopesKnown && !mayInspect && 'Queues are not checked: that needs the scope cluster:inspect.',
    queues?.unchecked,
  ].filter((sentence) => typeof sentence === 'string');
  return { ...health, finding, unchecked, space };
}

/** In GraphQL, the reason that holds up pruning is any text, but problems have words only for the known ones. */
async function readSpace(): Promise<NodeSpace[]> {
  return nodeSpaceSchema.array().parse((await ask('space', {})).cluster.nodes);
}
