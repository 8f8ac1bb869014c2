import { refusesByClock } from '@grapevine/shared/contracts/cluster/agreement-words.ts';
import type { Cluster, Verdict } from '../api/cluster.ts';
import type { Figures, Service } from '../api/figures.ts';
import { useMay } from '../api/permissions.ts';
import type { ClusterNews } from '../api/use-cluster.ts';
import type { Subscribed } from '../api/use-subscription.ts';
import { counted, printable } from '../format.ts';
import { ClusterCharts } from '../parts/charts/cluster-charts.tsx';
import { GatewayCharts } from '../parts/charts/gateway-charts.tsx';
import { TrafficCharts } from '../parts/charts/traffic-charts.tsx';
import { Breakers } from '../parts/cluster/breakers.tsx';
import { Differences } from '../parts/cluster/differences.tsx';
import { DiskSpace } from '../parts/cluster/disk-space.tsx';
import { Matrix } from '../parts/cluster/matrix.tsx';
import { NodeTable } from '../parts/cluster/node-table.tsx';
import { ServiceTable } from '../parts/cluster/service-table.tsx';
import { VerdictBanner } from '../parts/cluster/verdict-banner.tsx';
import { QueueSummary } from '../parts/queues/queue-summary.tsx';

interface OverviewPageProps {
  readonly news: ClusterNews;
  readonly figures: readonly Figures[];
  readonly services: readonly Service[];
}

/** The first page: whether the replicas agree, which nodes and queues need attention, and statistics. */
export function OverviewPage({ news, figures, services }: OverviewPageProps) {
  const { cluster, since, sawChange, connection, problem } = news;
  const may = useMay();
  if (cluster === undefined) return <Waiting connection={connection} problem={problem} />;
  const gateway = figures.at(-1)?.gateway ?? null;
  const hasReplicas = cluster.nodes.length > 1;
  const start = sawChange ? { since, exact: true } : startOf(cluster.consistency.verdict, figures, since);
  return (
    <>
      <VerdictBanner cluster={cluster} since={start.since} exact={start.exact} stale={connection === 'lost'} />
      <Differences cluster={cluster} />
      <div class="columns">
        <section class="card" aria-labelledby="nodes-title">
          <h2 id="nodes-title">Nodes</h2>
          <NodeTable cluster={cluster} sample={figures.at(-1)} />
          <Troubles cluster={cluster} />
          <Versions cluster={cluster} services={services} />
        </section>
        {hasReplicas && (
          <section class="card" aria-labelledby="matrix-title">
            <h2 id="matrix-title">Pairs of nodes</h2>
            <Matrix cluster={cluster} />
            <p class="note">
              Reported state of the row’s node compared with the column’s node. Select a cell for details.
            </p>
          </section>
        )}
      </div>
      {(may('cluster:inspect') || may('queues:work')) && <QueueSummary />}
      <DiskSpace />
      <section class="card" aria-labelledby="traffic-title">
        <h2 id="traffic-title">Messages and jobs, last 15 minutes</h2>
        <TrafficCharts figures={figures} />
      </section>
      {services.length > 0 && (
        <section class="card" aria-labelledby="services-title">
          <h2 id="services-title">Gateways and BFFs</h2>
          <ServiceTable services={services} />
        </section>
      )}
      <section class="card" aria-labelledby="gateway-title">
        <h2 id="gateway-title">Gateway, last 15 minutes</h2>
        {gateway !== null && <Breakers breakers={gateway.breakers} />}
        {services.length > 0 ? (
          <GatewayCharts figures={figures} />
        ) : (
          <p class="note">No metrics of the gateway yet. Set bffWeb.gatewayMetrics to their URL.</p>
        )}
      </section>
      {hasReplicas && (
        <section class="card" aria-labelledby="replication-title">
          <h2 id="replication-title">Replication, last 15 minutes</h2>
          <ClusterCharts figures={figures} />
        </section>
      )}
    </>
  );
}

/** Lists why nodes accept no messages or cannot be reached. */
function Troubles({ cluster }: { readonly cluster: Cluster }) {
  const nodes = cluster.nodes.filter((node) => !refusesByClock(cluster.nodes, node));
  return (
    <>
      {nodes.map(({ name, reachable, trouble }) =>
        trouble === null ? null : (
          <p key={name} class="trouble">
            <b>{name}</b> {reachable ? 'accepts no messages' : 'did not respond'}: {printable(trouble)}
          </p>
        ),
      )}
    </>
  );
}

/** Says so if the processes run different versions, as during an upgrade. */
function Versions({ cluster, services }: { readonly cluster: Cluster; readonly services: readonly Service[] }) {
  const running = [...cluster.nodes.filter(({ reachable }) => reachable), ...services.filter((one) => one.available)];
  const releases = new Set(running.map(({ version, commit }) => `${version} ${commit}`));
  return releases.size < 2 ? null : (
    <p class="trouble">{counted(releases.size, 'different version')} are running: an upgrade is not finished.</p>
  );
}

/** Returns since when the verdict has been the same, from the statistics before the page was opened. */
function startOf(verdict: Verdict, figures: readonly Figures[], openedAt: number): { since: number; exact: boolean } {
  const other = figures.findLastIndex((one) => one.verdict !== verdict);
  const first = figures[other + 1];
  // The newest sample may be older than the last change.
  if (first === undefined) return { since: openedAt, exact: false };
  return { since: Math.min(openedAt, first.at), exact: other >= 0 };
}

function Waiting({ connection, problem }: Subscribed) {
  const failure = connection === 'refused' ? 'This token cannot show the cluster' : 'The cluster cannot be reached';
  return (
    <section class="verdict" data-tone="waiting" aria-label="Verdict">
      <div role="status">
        <h1>{problem === undefined ? 'Loading…' : failure}</h1>
        <p>{problem ?? 'One moment.'}</p>
      </div>
    </section>
  );
}
