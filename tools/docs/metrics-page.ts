import { describedMetrics, type MetricDescription } from '../../test/deploy/exposition.ts';
import { lastingPort } from '../../test/fixtures/lasting-port.ts';
import { listOf } from './markdown.ts';

const introduction = `# Metrics

Every process serves \`GET /metrics\` in the Prometheus text format: nodes, BFFs, the webhooks service and the bridge at their HTTP ports, the gateway at its admin port, for all of
its workers together. Each series carries \`service\` and \`instance\` (scrape with \`honor_labels\`, as [prometheus.yml](../../deploy/prometheus.yml) does). Metrics of
the runtime (\`nodejs_…\`, \`process_…\`) are there as well. Labels have few values: routes are patterns, never paths, and no label names a
topic. Only \`grapevine_limited_principal_refusals\` names principals, for the console; prometheus.yml drops it.

A metric whose name ends in \`_total\` is a counter. The others are gauges, unless they are marked as histograms.

\`node tools/docs/main.ts\` generates this page from a running cluster. A metric that several kinds of processes have is listed once, under a heading that names them.
`;

/** What the processes of one kind are called, by the name in `cluster.json`. */
const kinds = [
  { title: 'nodes', process: 'node-1' },
  { title: 'the gateway', process: 'gateway' },
  { title: 'bff-web', process: 'bff-web' },
  { title: 'bff-mobile', process: 'bff-mobile' },
  { title: 'bff-service', process: 'bff-service' },
  { title: 'webhooks', process: 'webhooks' },
  { title: 'the bridge', process: 'bridge' },
] as const;

/**
 * Settings with which a cluster has a process of every kind. Nothing is ever sent to the endpoint, and nothing listens
 * where the route leads.
 */
export async function everyProcess(): Promise<Readonly<Record<string, string>>> {
  const endpoint = { url: 'https://receiver.invalid/', topics: ['unused'], secrets: [`whsec_${'a'.repeat(32)}`] };
  const nats = { servers: [`nats://127.0.0.1:${await lastingPort()}`], stream: 'UNUSED' };
  return {
    GRAPEVINE_WEBHOOKS__ENDPOINTS__UNUSED: JSON.stringify(endpoint),
    GRAPEVINE_ARCHIVE__SERVERS: JSON.stringify([`127.0.0.1:${await lastingPort()}`]),
    GRAPEVINE_BRIDGE__ROUTES__UNUSED: JSON.stringify({ direction: 'out', topics: ['unused'], nats }),
  };
}

/** The content of docs/reference/metrics.md, from the answers of /metrics by the names of the processes. */
export function metricsPage(texts: ReadonlyMap<string, string>): string {
  const found = kinds.flatMap(({ title, process }) =>
    describedMetrics(texts.get(process) ?? '')
      .filter(({ name }) => name.startsWith('grapevine_'))
      .map((metric) => ({ title, row: rowOf(metric) })),
  );
  const metrics = [...Map.groupBy(found, ({ row }) => row)]
    .map(([row, places]) => ({ row, titles: places.map(({ title }) => title) }))
    .sort((a, b) => b.titles.length - a.titles.length);
  const sections = Map.groupBy(metrics, ({ titles }) =>
    titles.length === kinds.length ? 'every process' : listOf(titles),
  );
  const parts = [...sections].map(([title, members]) =>
    section(
      title,
      members.map(({ row }) => row),
    ),
  );
  return [introduction, ...parts].join('\n');
}

function rowOf({ name, type, help }: MetricDescription): string {
  const usualType = name.endsWith('_total') ? 'counter' : 'gauge';
  return `| \`${name}\`${type === usualType ? '' : ` (${type})`} | ${help.replaceAll('|', '\\|')} |`;
}

function section(title: string, rows: readonly string[]): string {
  return `## Metrics of ${title}\n\n| metric | meaning |\n| --- | --- |\n${rows.join('\n')}\n`;
}
