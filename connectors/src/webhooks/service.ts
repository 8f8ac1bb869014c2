import type { ConfigSources } from '@grapevine/shared/config/load.ts';
import type { Config, EndpointConfig } from '@grapevine/shared/config/schema.ts';
import { TargetRules } from '@grapevine/shared/http/target-rules.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { instanceId } from '@grapevine/shared/run-service/instance-id.ts';
import type { StartedService } from '@grapevine/shared/run-service/run-service.ts';
import { createMetrics } from '@grapevine/shared/telemetry/metrics.ts';
import type { Logger } from 'pino';
import { EvaluatorPool } from '../expressions/evaluator-pool.ts';
import { startWorkerService, type WorkerService } from '../worker-service/start-worker-service.ts';
import { DeliveryMetrics } from './delivery-metrics.ts';
import { Endpoint } from './endpoint.ts';
import { Receiver } from './receiver.ts';

export const serviceName = 'webhooks';

/** An endpoint with the addresses that it may have. */
interface EndpointSettings {
  readonly config: EndpointConfig;
  readonly allowedAddresses: readonly string[];
}

/** Starts the service, and fails like `startWorkerService`. */
export function startWebhooks(config: Config, logger: Logger, sources: ConfigSources): Promise<StartedService> {
  const registry = createMetrics(serviceName, instanceId(config.webhooks));
  const ports = { clock: systemClock, random: systemRandom, metrics: new DeliveryMetrics(registry) };
  const evaluators = new EvaluatorPool();
  const service: WorkerService<EndpointSettings> = {
    name: serviceName,
    partsName: 'endpoints',
    registry,
    settingsIn,
    startPart: (name, { config, allowedAddresses }, grapevine) =>
      new Endpoint(name, config, {
        ...ports,
        queue: grapevine.queue(`webhooks/${name}`),
        receiver: new Receiver({ config, rules: new TargetRules(allowedAddresses) }),
        evaluate: evaluators.evaluatorOf(config.jsonata),
        logger: logger.child({ endpoint: name }),
      }),
  };
  return startWorkerService(service, config, logger, sources);
}

function settingsIn({ webhooks: { endpoints, allowedAddresses } }: Config): Record<string, EndpointSettings> {
  return Object.fromEntries(Object.entries(endpoints).map(([name, config]) => [name, { config, allowedAddresses }]));
}
