import { isInStep } from '@grapevine/shared/verifier/agreement/finding.ts';
import { useMemo } from 'preact/hooks';
import type { Cluster, Verdict } from '../api/cluster.ts';
import type { Figures, Service } from '../api/figures.ts';
import { useMay } from '../api/permissions.ts';
import type { ClusterNews } from '../api/use-cluster.ts';
import type { Sampled } from '../api/use-figures.ts';
import { useHealth } from '../api/use-health.ts';
import { counted, time } from '../format.ts';
import { Card } from '../parts/card.tsx';
import { ClusterCharts } from '../parts/charts/cluster-charts.tsx';
import { GatewayCharts } from '../parts/charts/gateway-charts.tsx';
import { TrafficCharts } from '../parts/charts/traffic-charts.tsx';
import { DiskSpace } from '../parts/cluster/disk-space.tsx';
import { HostTable } from '../parts/cluster/host-table.tsx';
import { Matrix } from '../parts/cluster/matrix.tsx';
import { NodeTable } from '../parts/cluster/node-table.tsx';
import { ServiceTable } from '../parts/cluster/service-table.tsx';
import { Sign, type Start, VerdictBanner } from '../parts/cluster/verdict-banner.tsx';
import { QueueSummary } from '../parts/queues/queue-summary.tsx';

interface OverviewPageProps {
  readonly news: ClusterNews;
  readonly sampled: Sampled;
}

/** The first page: the health of the cluster, its nodes and queues, and statistics. */
export function OverviewPage(props: OverviewPageProps) {
  const { cluster } = props.news;
  if (cluster === undefined) return <NoVerdict {...props.news} />;
  return <Overview {...props} cluster={cluster} />;
}

function Overview({ cluster, news, sampled }: OverviewPageProps & { readonly cluster: Cluster }) {
  const { since, sawChange, connection } = news;
  const { figures, services = [] } = sampled;
  const may = useMay();
  const health = useHealth(cluster, sampled);
  const inStep = isInStep(health.finding);
  // The page is rendered several times a second. Charts are drawn again only for new statistics.
  const charts = useMemo(
    () => ({
      traffic: <TrafficCharts figures={figures} />,
      gateway: <GatewayCharts figures={figures} />,
      replication: <ClusterCharts figures={figures} />,
    }),
    [figures],
  );
  const hasReplicas = cluster.nodes.length > 1;
  const start = sawChange ? { since, exact: true } : startOf(cluster.consistency.verdict, figures, since);
  return (
    <>
      {connection === 'live' ? (
        <VerdictBanner cluster={cluster} health={health} reported={start} />
      ) : (
        <NoVerdict {...news} />
      )}
      <div class="columns">
        <section class="card" aria-labelledby="nodes-title">
          <h2 id="nodes-title">Nodes</h2>
          <NodeTable cluster={cluster} sample={figures.at(-1)} isInStep={inStep} />
          <Versions cluster={cluster} services={services} />
        </section>
        {hasReplicas && (
          <Card title="Pairs of nodes">
            <Matrix cluster={cluster} isInStep={inStep} />
            <p class="note">
              Reported state of the row’s node compared with the column’s node. Select a cell for details.
            </p>
          </Card>
        )}
      </div>
      {health.processes.length > 0 && (
        <Card title="Hosts">
          <HostTable health={health} />
        </Card>
      )}
      {(may('cluster:inspect') || may('queues:work')) && <QueueSummary />}
      <DiskSpace space={health.space} />
      <Card title="Messages and jobs, last 15 minutes">{charts.traffic}</Card>
      {services.length > 0 && (
        <Card title="Gateways and BFFs">
          <ServiceTable services={services} />
        </Card>
      )}
      <Card title="Gateway, last 15 minutes">
        {sampled.services?.length !== 0 ? (
          charts.gateway
        ) : (
          <p class="note">No metrics of the gateway yet. Set bffWeb.gatewayMetrics to their URL.</p>
        )}
      </Card>
      {hasReplicas && <Card title="Replication, last 15 minutes">{charts.replication}</Card>}
    </>
  );
}

/** Says so if the processes run different versions, as during an upgrade. */
function Versions({ cluster, services }: { readonly cluster: Cluster; readonly services: readonly Service[] }) {
  const running = [...cluster.nodes.filter(({ reachable }) => reachable), ...services.filter((one) => one.available)];
  // A process that has missed a report has no version.
  const known = running.filter(({ version }) => version !== null);
  const releases = new Set(known.map(({ version, commit }) => `${version} ${commit}`));
  return releases.size < 2 ? null : (
    <p class="trouble">{counted(releases.size, 'different version')} are running: an upgrade is not finished.</p>
  );
}

/** Returns since when the verdict has been the same, from the statistics before the page was opened. */
function startOf(verdict: Verdict, figures: readonly Figures[], openedAt: number): Start {
  const other = figures.findLastIndex((one) => one.verdict !== verdict);
  const first = figures[other + 1];
  // The newest sample may be older than the last change.
  if (first === undefined) return { since: openedAt, exact: false };
  return { since: Math.min(openedAt, first.at), exact: other >= 0 };
}

/** Replaces the verdict while there is no news of the cluster. The reason is the headline. */
function NoVerdict({ cluster, connection, problem, heardAt }: ClusterNews) {
  const reason = problem?.replace(/\.$/, '') ?? 'Loading…';
  const tone = connection === 'lost' ? 'unreachable' : 'waiting';
  return (
    <section class="verdict" data-tone={tone} aria-label="Verdict">
      <Sign tone={tone} />
      <div role="status">
        <h1>{connection === 'refused' ? 'This token cannot show the cluster' : reason}</h1>
        {connection === 'refused' && <p>{problem}</p>}
        {cluster !== undefined && <p>The state of the cluster is unknown. What follows is from {time(heardAt)}.</p>}
      </div>
    </section>
  );
}
