import type { Cluster, ClusterNode } from '../api/cluster.ts';
import { lagOf, pairOf } from '../api/cluster.ts';
import type { Figures } from '../api/figures.ts';
import { useQuery } from '../api/use-query.ts';
import { age, count, dateAndTime, orDash, printable } from '../format.ts';
import { NodeCharts } from '../parts/charts/node-charts.tsx';
import { NodeState } from '../parts/cluster/node-table.tsx';
import { Release } from '../parts/cluster/release.tsx';
import { DataTable } from '../parts/data-table.tsx';
import { ErrorNotice } from '../parts/error-notice.tsx';
import { type Fact, Facts } from '../parts/facts.tsx';
import { ShortHash } from '../parts/short-hash.tsx';
import { Untrusted } from '../parts/untrusted.tsx';
import { links } from '../route.ts';

interface NodePageProps {
  readonly name: string;
  readonly cluster: Cluster | undefined;
  readonly figures: readonly Figures[];
}

/** Details of one node. */
export function NodePage({ name, cluster, figures }: NodePageProps) {
  const node = cluster?.nodes.find((one) => one.name === name);
  const { data, problem, again } = useQuery('heads', {});
  if (cluster === undefined) return <p class="note">Loading…</p>;
  if (node === undefined) {
    return (
      <section class="card">
        <h1>
          There is no node <Untrusted text={name} />
        </h1>
        <p>
          <a href={links.overview}>All nodes</a>
        </p>
      </section>
    );
  }
  const heads = data?.cluster.nodes.find((one) => one.name === name)?.heads ?? [];
  const owners = new Map(cluster.nodes.map((one) => [one.origin, one.name]));
  const facts = [
    ['Origin', <ShortHash key="origin" hash={node.origin} what="origin" digits={24} />],
    ['Root', node.root === null ? '–' : <ShortHash key="root" hash={node.root} what="root" digits={24} />],
    ['Messages', node.messages === null ? '–' : count(node.messages)],
    ['Lag', node.reachable ? count(lagOf(cluster, name)) : '–'],
    ['Started', `${dateAndTime(node.startedAt)}, ${age(node.startedAt)} ago`],
    ['HTTP', <code key="http">{node.http}</code>],
    ['Gossip', <code key="udp">{node.udp}</code>],
    ['Version', <Release key="version" version={node.version} commit={node.commit} />],
    ['Protocol', `version ${node.protocol}`],
    ['Open forks', node.forks ?? '–'],
    ['Segments in quarantine', orDash(node.quarantined, count)],
    ...corruptionFacts(node),
  ] as const;
  return (
    <>
      <section class="card" aria-labelledby="node-title">
        <h1 id="node-title">
          {name} <NodeState node={node} cluster={cluster} />
        </h1>
        {node.trouble !== null && (
          <p class="trouble">
            {node.reachable ? 'Accepts no messages' : 'Did not respond'}: {printable(node.trouble)}
          </p>
        )}
        <Facts facts={facts} />
      </section>
      <section class="card" aria-labelledby="usage-title">
        <h2 id="usage-title">Memory and disk, last 15 minutes</h2>
        <NodeCharts name={name} figures={figures} />
      </section>
      <section class="card" aria-labelledby="peers-title">
        <h2 id="peers-title">Compared with other nodes</h2>
        <ul class="peers">
          {cluster.nodes.flatMap((other) => {
            const pair = pairOf(cluster, name, other.name);
            if (pair === undefined) return [];
            return (
              <li key={other.name}>
                <span class="badge" data-tone={pair.state}>
                  {pair.state}
                  {pair.by > 0 && ` by ${count(pair.by)}`}
                </span>{' '}
                <a href={links.pair(name, other.name)}>Compare with {other.name}</a>
              </li>
            );
          })}
        </ul>
      </section>
      <section class="card" aria-labelledby="heads-title">
        <h2 id="heads-title">
          Signed heads{' '}
          <button type="button" class="quiet" onClick={again}>
            Refresh
          </button>
        </h2>
        <ErrorNotice problem={problem} />
        <DataTable
          caption="Signed head of every origin"
          columns={[
            { name: 'Origin', cell: ({ origin }) => <ShortHash hash={origin} what="origin" /> },
            { name: 'Written by', cell: ({ origin }) => owners.get(origin) ?? 'a previous origin' },
            { name: 'Entries', class: 'number', cell: ({ size }) => count(size) },
            { name: 'Root', cell: ({ root }) => <ShortHash hash={root} what="root" /> },
          ]}
          rows={heads}
          keyOf={({ origin }) => origin}
        />
        {data !== undefined && heads.length === 0 && <p class="note">The node has no data yet or did not respond.</p>}
      </section>
    </>
  );
}

function corruptionFacts({ damage, quarantined }: ClusterNode): Fact[] {
  if (damage === null) return [];
  const { records, lastFoundAt } = damage;
  return [
    [
      'Corrupted records so far',
      records === 0 ? '0' : `${count(records)} found, ${count(Math.max(0, records - (quarantined ?? 0)))} repaired`,
    ],
    ['Last corruption', lastFoundAt === null ? 'never' : `${dateAndTime(lastFoundAt)}, ${age(lastFoundAt)} ago`],
  ];
}
