import { cutOffNodes } from '@grapevine/shared/health/gossip-problems.ts';
import { type Cluster, type ClusterNode, lagOf } from '../../api/cluster.ts';
import { type Figures, type NodeUsage, usageIn } from '../../api/figures.ts';
import { age, bytes, count, counted, orDash } from '../../format.ts';
import { links } from '../../route.ts';
import { Badge } from '../badge.tsx';
import { type Column, DataTable } from '../data-table.tsx';
import { Release } from './release.tsx';

/** Share of a disk below which its free space is shown as a problem. */
const lowDiskShare = 0.1;

interface NodeTableProps {
  readonly cluster: Cluster;
  /** The newest statistics. */
  readonly sample: Figures | undefined;
  /** Whether the nodes are missing only the newest messages. */
  readonly isInStep: boolean;
}

/** Lists all nodes with their state. */
export function NodeTable({ cluster, sample, isInStep }: NodeTableProps) {
  const lag = ({ name, reachable }: ClusterNode) => {
    const missing = lagOf(cluster, name);
    if (!reachable) return '–';
    return missing === 0 || isInStep ? count(missing) : <strong data-tone="behind">{count(missing)}</strong>;
  };
  const columns: readonly Column<ClusterNode>[] = [
    { name: 'Node', cell: ({ name }) => <a href={links.node(name)}>{name}</a> },
    { name: 'State', cell: (node) => <NodeState node={node} cluster={cluster} /> },
    { name: 'Messages', class: 'number', cell: ({ messages }) => orDash(messages, count) },
    { name: 'Lag', class: 'number', cell: lag },
    { name: 'Memory', class: 'number', cell: ({ name }) => orDash(usageIn(sample, name)?.memoryBytes, bytes) },
    { name: 'Free disk', class: 'number', cell: ({ name }) => <FreeDisk usage={usageIn(sample, name)} /> },
    ...last,
  ];
  return <DataTable caption="Nodes" columns={columns} rows={cluster.nodes} keyOf={({ name }) => name} />;
}

const last: readonly Column<ClusterNode>[] = [
  {
    name: 'Uptime',
    class: 'number',
    cell: ({ reachable, startedAt }) => (reachable ? age(startedAt) : '–'),
  },
  {
    name: 'Version',
    cell: ({ reachable, version, commit }) => (reachable ? <Release version={version} commit={commit} /> : '–'),
  },
];

function FreeDisk({ usage }: { readonly usage: NodeUsage | undefined }) {
  const { diskFreeBytes: free = null, diskBytes: total = null } = usage ?? {};
  if (free === null || total === null || free >= total * lowDiskShare) return <>{orDash(free, bytes)}</>;
  return <Badge tone="unreachable" words={`only ${bytes(free)}`} />;
}

/** Shows the most serious problem of a node, or its state. */
export function NodeState({ node, cluster }: { readonly node: ClusterNode; readonly cluster: Cluster }) {
  const { reachable, state, forks, quarantined, catchUp, trouble } = node;
  if (!reachable)
    return <Badge tone="unreachable" words={state === 'alive' ? 'unreachable' : `unreachable, ${state}`} />;
  if ((forks ?? 0) > 0) return <Badge tone="forked" words="forked" />;
  if ((quarantined ?? 0) > 0) return <Badge tone="forked" words={counted(quarantined ?? 0, 'corrupted segment')} />;
  if (trouble !== null) return <Badge tone="forked" words="accepts no messages" />;
  if (catchUp !== null) {
    return <Badge tone="behind" words={`catching up, ${count(catchUp.entries)} of ${count(catchUp.of)}`} />;
  }
  if (cutOffNodes(cluster.nodes).includes(node)) return <Badge tone="unreachable" words="no gossip" />;
  return <Badge tone={state === 'alive' ? 'equal' : 'behind'} words={state} />;
}
