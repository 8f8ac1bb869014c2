import { maxGateways } from '@grapevine/shared/config/bff-schema.ts';
import type { PlannedProcess } from '@grapevine/shared/config/planned-processes.ts';
import type { Config } from '@grapevine/shared/config/schema.ts';
import { DnsRegistry } from '@grapevine/shared/registry/dns-registry.ts';
import type { Environment } from '@grapevine/shared/registry/resolver-rules.ts';
import type { Logger } from 'pino';

/** Returns a function for the current metrics endpoints of the gateways. Disposing `opened` stops their discovery. */
export async function openGatewayUrls(
  config: Config['bffWeb']['gatewayMetrics'],
  logger: Logger,
  opened: AsyncDisposableStack,
  plan: () => readonly PlannedProcess[],
  environment?: Environment,
): Promise<() => readonly string[]> {
  const metricsOf = ({ role, url }: PlannedProcess) =>
    role === 'gateway' && url !== undefined ? `${url}/metrics` : [];
  if (config === undefined) return () => plan().flatMap(metricsOf).slice(0, maxGateways);
  if (typeof config === 'string' || Array.isArray(config)) return () => [config].flat();
  const registry = await DnsRegistry.open({ ...config, family: 4, environment, logger });
  opened.defer(() => registry.stop());
  return () =>
    registry
      .peers()
      .slice(0, maxGateways)
      .map(({ host, port }) => `http://${host}:${port}/metrics`);
}
