import { describedMetrics, type MetricDescription } from '../deploy/exposition.ts';
import { lastingPort } from '../fixtures/lasting-port.ts';

const introduction = `# Metrics

Every process serves \`GET /metrics\` in the Prometheus text format: nodes, BFFs, the webhooks service and the bridge at their HTTP ports, the gateway at its admin port, for all of
its workers together. Each series carries \`service\` and \`instance\` (scrape with \`honor_labels\`, as [prometheus.yml](../../deploy/prometheus.yml) does). Metrics of
the runtime (\`nodejs_…\`, \`process_…\`) are there as well. Labels have few values: routes are patterns, never paths, and no label names a
topic. Only \`grapevine_limited_principal_refusals\` names principals, for the console; prometheus.yml drops it.

\`node test/docs/main.ts\` generates this page from a running cluster.
`;

/** What the processes of one kind are called, by the name in `cluster.json`. */
const sections = [
  { title: 'Nodes', process: 'node-1' },
  { title: 'Gateway', process: 'gateway' },
  { title: 'Web BFF', process: 'bff-web' },
  { title: 'Mobile BFF', process: 'bff-mobile' },
  { title: 'BFF for services', process: 'bff-service' },
  { title: 'Webhooks', process: 'webhooks' },
  { title: 'Bridge', process: 'bridge' },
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
  const parts = sections.map(({ title, process }) => section(title, describedMetrics(texts.get(process) ?? '')));
  return [introduction, ...parts].join('\n');
}

function section(title: string, metrics: readonly MetricDescription[]): string {
  const rows = metrics
    .filter(({ name }) => name.startsWith('grapevine_'))
    .map(({ name, type, help }) => `| \`${name}\` | ${type} | ${help.replaceAll('|', '\\|')} |`);
  return `## ${title}\n\n| metric | type | meaning |\n| --- | --- | --- |\n${rows.join('\n')}\n`;
}
