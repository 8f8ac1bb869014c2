import type { GrapevineError } from '@grapevine/client/connect.ts';
import { systemClock } from '@grapevine/shared/clock.ts';
import type { ConfigSources } from '@grapevine/shared/config/load.ts';
import type { Config, EndpointConfig, WebhooksConfig } from '@grapevine/shared/config/schema.ts';
import { listen } from '@grapevine/shared/http/listen.ts';
import { instanceId } from '@grapevine/shared/instance-id.ts';
import { createMetrics } from '@grapevine/shared/metrics.ts';
import { systemRandom } from '@grapevine/shared/random.ts';
import type { StartedService } from '@grapevine/shared/run-service.ts';
import { ConfiguredParts } from '@grapevine/shared/worker-service/configured-parts.ts';
import { connectToGateway } from '@grapevine/shared/worker-service/connect-to-gateway.ts';
import { createOperationsServer } from '@grapevine/shared/worker-service/operations-server.ts';
import { watchConfig } from '@grapevine/shared/worker-service/watch-config.ts';
import type { Logger } from 'pino';
import { DeliveryMetrics } from './delivery-metrics.ts';
import { Endpoint } from './endpoint.ts';
import { Receiver } from './receiver.ts';
import { TargetRules } from './target-rules.ts';

export const serviceName = 'webhooks';

/** An endpoint with the addresses that it may have. */
interface EndpointSettings {
  readonly config: EndpointConfig;
  readonly allowedAddresses: readonly string[];
}

/** Starts the service. Throws `PORT_TAKEN` if its port is in use. Endpoints that change in the configuration file change without a restart. */
export async function startWebhooks(config: Config, logger: Logger, sources: ConfigSources): Promise<StartedService> {
  const { host, port } = config.webhooks;
  const registry = createMetrics(serviceName, instanceId(config.webhooks));
  const metrics = new DeliveryMetrics(registry);
  let failure: GrapevineError | undefined;
  const grapevine = connectToGateway(config.webhooks, (error) => {
    failure = error;
    if (error === undefined) logger.info('the gateway responds again');
    else logger.warn({ reason: error.message }, 'the gateway does not respond; webhooks wait');
  });
  const endpoints = new ConfiguredParts('endpoints', (name, settings: EndpointSettings) => {
    const queue = grapevine.queue(`webhooks/${name}`);
    const rules = new TargetRules(settings.allowedAddresses);
    const receiver = new Receiver({ config: settings.config, rules });
    return new Endpoint(name, settings.config, {
      queue,
      receiver,
      clock: systemClock,
      random: systemRandom,
      metrics,
      logger: logger.child({ endpoint: name }),
    });
  });
  await using opened = new AsyncDisposableStack();
  const portFlag = 'webhooks.port or GRAPEVINE_WEBHOOKS__PORT';
  const report = async (): Promise<object> => ({
    endpoints: await Promise.all(Array.from(endpoints, (endpoint) => endpoint.report())),
  });
  const server = createOperationsServer({ registry, reports: { '/endpoints': report }, failure: () => failure });
  const http = await listen(server, { name: serviceName, host, port, portFlag, drainMs: 0 });
  opened.defer(() => http.stop());
  opened.defer(() => endpoints.stop());
  if (Object.keys(config.webhooks.endpoints).length === 0)
    logger.warn('the configuration has no endpoints for webhooks');
  await endpoints.apply(settingsIn(config.webhooks));
  const file = await watchConfig(sources, logger);
  file?.onChange((next) => void endpoints.apply(settingsIn(next.webhooks)));
  opened.defer(() => file?.stop());
  const running = opened.move();
  return {
    parts: [{ name: serviceName, stop: () => running.disposeAsync() }],
    ports: { http: http.port },
    reload: async () => file?.reload(),
  };
}

function settingsIn({ endpoints, allowedAddresses }: WebhooksConfig): Record<string, EndpointSettings> {
  return Object.fromEntries(Object.entries(endpoints).map(([name, config]) => [name, { config, allowedAddresses }]));
}
