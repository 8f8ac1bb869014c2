import type { ConfigSources } from '@grapevine/shared/config/load.ts';
import type { Config } from '@grapevine/shared/config/schema.ts';
import { fileInventory } from '@grapevine/shared/files/file-inventory.ts';
import { openTracing } from '@grapevine/shared/run-service/open-tracing.ts';
import type { StartedService } from '@grapevine/shared/run-service/run-service.ts';
import { createMetrics } from '@grapevine/shared/telemetry/metrics.ts';
import type { Logger } from 'pino';
import { assembleNode } from './assemble-node.ts';
import { machinePorts } from './machine-ports.ts';

/** Starts one node on this machine. Throws the errors of `assembleNode`. */
export async function startNode(
  config: Config,
  logger: Logger,
  { environment }: ConfigSources,
): Promise<StartedService> {
  const { name } = config.node;
  await using opened = new AsyncDisposableStack();
  const metrics = createMetrics('cluster-node', name);
  const tracing = await openTracing(config.tracing, { name, instance: name }, logger);
  opened.defer(() => tracing?.stop());
  const machine = machinePorts(config, { logger, metrics, tracing }, environment);
  const { ports, reload, ended, stop } = await assembleNode(config, machine);
  opened.defer(stop);
  fileInventory.startedNodeName = name;
  const running = opened.move();
  return { parts: [{ name, stop: () => running.disposeAsync() }], ports, reload, ended };
}
