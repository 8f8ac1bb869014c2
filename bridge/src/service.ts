import { systemClock } from '@grapevine/shared/clock.ts';
import type { ConfigSources } from '@grapevine/shared/config/load.ts';
import type { Config, RouteConfig } from '@grapevine/shared/config/schema.ts';
import { instanceId } from '@grapevine/shared/instance-id.ts';
import { createMetrics } from '@grapevine/shared/metrics.ts';
import { systemRandom } from '@grapevine/shared/random.ts';
import type { StartedService } from '@grapevine/shared/run-service.ts';
import { startWorkerService, type WorkerService } from '@grapevine/shared/worker-service/start-worker-service.ts';
import type { Logger } from 'pino';
import { RouteMetrics } from './route-metrics.ts';
import { startRoute } from './start-route.ts';

export const serviceName = 'bridge';

/** Starts the service, and fails like `startWorkerService`. */
export function startBridge(config: Config, logger: Logger, sources: ConfigSources): Promise<StartedService> {
  const registry = createMetrics(serviceName, instanceId(config.bridge));
  const ports = { clock: systemClock, random: systemRandom, metrics: new RouteMetrics(registry) };
  const service: WorkerService<RouteConfig> = {
    name: serviceName,
    partsName: 'routes',
    registry,
    settingsIn: ({ bridge }) => bridge.routes,
    startPart: (name, route, grapevine) =>
      startRoute(name, route, { ...ports, grapevine, logger: logger.child({ route: name }) }),
  };
  return startWorkerService(service, config, logger, sources);
}
