import type { IncomingMessage, ServerResponse } from 'node:http';
import { collectDefaultMetrics, Gauge, Registry } from '@prometheus-io/client';
import { fileInventory } from '../files/file-inventory.ts';
import { release } from '../process/release.ts';
import { exposeEventLoopLag, withoutLoopTimers } from './event-loop-lag.ts';
import { exposeGauge } from './scraped-metrics.ts';

/**
 * The observers of Node's default metrics cannot be stopped, so a service that starts again in this process reuses
 * these metrics.
 */
const processMetrics = new Map<string, Registry>();

function processMetricsOf(owner: string): Registry {
  return processMetrics.getOrInsertComputed(owner, () => {
    const registry = new Registry();
    collectDefaultMetrics({ register: registry, ...withoutLoopTimers });
    exposeEventLoopLag(registry);
    return registry;
  });
}

/**
 * Creates the metrics registry of a process. The registry includes Node's default metrics; every series has the labels
 * `service` and `instance`.
 */
export function createMetrics(service: string, instance: string): Registry {
  const registry = Registry.merge([processMetricsOf(`${service} ${instance}`)]);
  registry.setDefaultLabels({ service, instance });
  const { version, commit } = release();
  new Gauge({
    name: 'grapevine_build_info',
    help: 'Always 1; the labels are the version and the commit of this process.',
    labelNames: ['version', 'commit'],
    aggregator: 'max',
    registers: [registry],
  }).set({ version, commit }, 1);
  exposeGauge(registry, {
    name: 'grapevine_files_rejected',
    help: 'Files that this process cannot use, or that would stop its next start, as of the previous scrape.',
    aggregator: 'max',
    samples: () => [[{}, fileInventory.pollRejected().length]],
  });
  return registry;
}

/** Responds to `GET /metrics` in the Prometheus text format. */
export async function serveMetrics(
  registry: Registry,
  _request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const body = await registry.metrics();
  response.writeHead(200, { 'content-type': registry.contentType });
  response.end(body);
}
