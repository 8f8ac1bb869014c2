import { networkInterfaces } from 'node:os';
import type { Config } from '@grapevine/shared/config/schema.ts';
import { watchCertificateExpiry } from '@grapevine/shared/http/certificate-expiry.ts';
import { directFetch } from '@grapevine/shared/http/direct-fetch.ts';
import { MutualTls } from '@grapevine/shared/http/mutual-tls.ts';
import { KeyFile } from '@grapevine/shared/identity/key-file.ts';
import { isWildcard } from '@grapevine/shared/registry/one-machine.ts';
import type { Environment } from '@grapevine/shared/registry/resolver-rules.ts';
import { listenForApi } from '../api/listen-for-api.ts';
import { openRegistry } from '../network/registry/open-registry.ts';
import { advertisedHost } from '../network/transport/advertised-host.ts';
import { defaultDatagramBytes } from '../network/transport/default-datagram-bytes.ts';
import { sealWithKeys } from '../network/transport/sealing-keys.ts';
import { openUdpTransport } from '../network/transport/udp-transport.ts';
import type { Network, NodePorts } from './node-ports.ts';

/** Time for pending requests after a stop signal, in milliseconds. It is shorter than the time for the whole stop. */
const drainMs = 4_000;
/**
 * Time in which callers learn that this node is stopping, in milliseconds. Callers still use idle connections in this
 * time.
 */
const idleGraceMs = 2_000;

/**
 * Reads keys and certificates, and opens the registry and the gossip socket. Throws `CONFIG_INVALID` or `PORT_TAKEN`.
 */
export async function openMachineNetwork(
  config: Config,
  { clock, logger, metrics }: Pick<NodePorts, 'clock' | 'logger' | 'metrics'>,
  environment: Environment,
): Promise<Network> {
  const { name, host, udpPort, httpPort, tls: files } = config.node;
  await using opened = new AsyncDisposableStack();
  const advertised = advertisedHost(config.node, networkInterfaces());
  if (isWildcard(host))
    logger.info(advertised, 'other nodes use this host to reach this node; change it with node.advertiseHost');

  const { clusterKeyFile: path, rotateAfterMs } = config.secrets;
  const keys = await KeyFile.open({ path, rotateAfterMs, clock, logger });
  opened.defer(() => keys.stop());
  const registry = await openRegistry(config.node, logger, environment);
  opened.defer(() => registry.stop());

  const portFlag = 'node.udpPort or GRAPEVINE_NODE__UDP_PORT';
  const datagrams = await openUdpTransport({ name: `${name} gossip`, host, port: udpPort, portFlag });
  opened.defer(() => datagrams.close());

  const tls = files && (await MutualTls.open({ files, logger }));
  opened.defer(() => tls?.stop());
  watchCertificateExpiry(metrics, { 'node.tls': tls }, { clock, logger });
  const address = {
    name: `${name} HTTP`,
    host,
    port: httpPort,
    portFlag: 'node.httpPort or GRAPEVINE_NODE__HTTP_PORT',
  };
  const waits = { drainMs, idleGraceMs, maxWaitMs: config.gateway.load.maxLoopDelayMs };
  const open = opened.move();
  return {
    host: advertised.host,
    registry,
    datagrams,
    maxDatagramBytes: defaultDatagramBytes(host),
    seal: (origin, bootEpoch) => sealWithKeys({ keys, origin, bootEpoch, logger }),
    identityKeys: keys.identityKeys('node-identity'),
    fetch: tls?.fetch ?? directFetch,
    serve: (api, endStreams) => listenForApi(api, { ...address, ...waits, endStreams }, metrics, tls),
    reload: async () => void (await Promise.all([keys.reload(), tls?.reload()])),
    [Symbol.asyncDispose]: () => open.disposeAsync(),
  };
}
