import { maxGateways } from '@grapevine/shared/config/bff-schema.ts';
import type { Config } from '@grapevine/shared/config/schema.ts';
import { DnsRegistry } from '@grapevine/shared/registry/dns-registry.ts';
import type { Logger } from 'pino';

/** Returns a function for the current metrics endpoints of the gateways. Disposing `opened` stops their discovery. */
export async function openGatewayUrls(
  config: Config['bffWeb']['gatewayMetrics'] = [],
  logger: Logger,
  opened: AsyncDisposableStack,
): Promise<() => readonly string[]> {
  if (typeof config === 'string' || Array.isArray(config)) return () => [config].flat();
  const registry = await DnsRegistry.open({ ...config, family: 4, logger });
  opened.defer(() => registry.stop());
  return () =>
    registry
      .peers()
      .slice(0, maxGateways)
      .map(({ host, port }) => `http://${host}:${port}/metrics`);
}
