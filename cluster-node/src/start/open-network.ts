import { networkInterfaces } from 'node:os';
import { watchCertificateExpiry } from '@grapevine/shared/http/certificate-expiry.ts';
import { directFetch } from '@grapevine/shared/http/direct-fetch.ts';
import { MutualTls } from '@grapevine/shared/http/mutual-tls.ts';
import type { PeerFetch } from '@grapevine/shared/http-client/peer-fetch.ts';
import { IdentitySigner, IdentityVerifier } from '@grapevine/shared/identity/identity.ts';
import { exposeIdentityRefusals } from '@grapevine/shared/identity/identity-metrics.ts';
import { KeyFile } from '@grapevine/shared/identity/key-file.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { isWildcard } from '@grapevine/shared/registry/one-machine.ts';
import type { PeerRegistry } from '@grapevine/shared/registry/peer-registry.ts';
import type { PeerAccess } from '../replication/peers/peer-client.ts';
import { openRegistry } from '../replication/registry/open-registry.ts';
import { advertisedHost } from '../replication/transport/advertised-host.ts';
import { defaultDatagramBytes } from '../replication/transport/default-datagram-bytes.ts';
import { SealedTransport } from '../replication/transport/sealed-transport.ts';
import { sealWithKeys } from '../replication/transport/sealing-keys.ts';
import { openUdpTransport, type UdpCounts } from '../replication/transport/udp-transport.ts';
import { CleartextOpener, CleartextSealer } from '../replication/wire/cleartext.ts';
import type { NodeData } from './open-data.ts';
import type { Startup } from './startup.ts';

/** How a node reaches its peers, and checks who calls it. */
export interface NodeNetwork {
  /** The host under which other nodes reach this one. */
  readonly host: string;
  readonly registry: PeerRegistry;
  readonly transport: SealedTransport;
  readonly maxDatagramBytes: number;
  readonly udpCounts: UdpCounts;
  readonly keys: KeyFile;
  readonly tls: MutualTls | undefined;
  readonly access: PeerAccess;
  readonly verifier: IdentityVerifier;
}

/**
 * Reads keys and certificates, and opens the registry and the gossip socket. Throws `CONFIG_INVALID` or `PORT_TAKEN`.
 */
export async function openNetwork(startup: Startup, { signer, bootEpoch }: NodeData): Promise<NodeNetwork> {
  const { config, logger, metrics, opened } = startup;
  const { name, host, udpPort, gossip, tls: files } = config.node;
  const advertised = advertisedHost(config.node, networkInterfaces());
  if (isWildcard(host))
    logger.info(advertised, 'other nodes use this host to reach this node; change it with node.advertiseHost');

  const { clusterKeyFile: path, rotateAfterMs } = config.secrets;
  const keys = await KeyFile.open({ path, rotateAfterMs, clock: systemClock, logger });
  opened.defer(() => keys.stop());
  const registry = await openRegistry(config.node, logger);
  opened.defer(() => registry.stop());

  const portFlag = 'node.udpPort or GRAPEVINE_NODE__UDP_PORT';
  const socket = await openUdpTransport({ name: `${name} gossip`, host, port: udpPort, portFlag });
  opened.defer(() => socket.close());
  const { origin } = signer;
  const protection = gossip.insecure
    ? { sealer: new CleartextSealer(origin), opener: new CleartextOpener(origin) }
    : await sealWithKeys({ keys, origin, bootEpoch, logger });
  const maxDatagramBytes = gossip.maxDatagramBytes ?? defaultDatagramBytes(host);
  const transport = new SealedTransport({ transport: socket, ...protection, maxDatagramBytes });

  const tls = files && (await MutualTls.open({ files, logger }));
  opened.defer(() => tls?.stop());
  watchCertificateExpiry(metrics, { 'node.tls': tls }, { clock: systemClock, logger });
  const identityKeys = keys.identityKeys('node-identity');
  const access: PeerAccess = {
    signer: new IdentitySigner(identityKeys, 'node', systemClock),
    subject: `node:${name}`,
    fetch: gossip.insecure ? rejectCalls : (tls?.fetch ?? directFetch),
  };
  const verifier = new IdentityVerifier(identityKeys, 'node', systemClock);
  exposeIdentityRefusals(metrics, verifier);
  const udpCounts = socket.counts;
  return { host: advertised.host, registry, transport, maxDatagramBytes, udpCounts, keys, tls, access, verifier };
}

/**
 * Without seals, anyone can claim that an address belongs to a member. A request would send it a header with this
 * node's identity.
 */
const rejectCalls: PeerFetch = async () => {
  throw new Error('nodes do not call each other in insecure mode');
};
