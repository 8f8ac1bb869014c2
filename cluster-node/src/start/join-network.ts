import type { PeerFetch } from '@grapevine/shared/http-client/peer-fetch.ts';
import { IdentitySigner, IdentityVerifier } from '@grapevine/shared/identity/identity.ts';
import { exposeIdentityRefusals } from '@grapevine/shared/identity/identity-metrics.ts';
import { SealedTransport } from '../network/transport/sealed-transport.ts';
import { CleartextOpener, CleartextSealer } from '../network/wire/cleartext.ts';
import type { PeerAccess } from '../reconciliation/peers/peer-client.ts';
import type { Network } from './node-ports.ts';
import type { NodeData } from './open-data.ts';
import type { Startup } from './startup.ts';

/** The network, with the keys by which this node proves its identity and verifies its callers. */
export interface NodeNetwork extends Network {
  readonly transport: SealedTransport;
  readonly access: PeerAccess;
  readonly verifier: IdentityVerifier;
}

/** Throws the errors of `NodePorts.openNetwork`. */
export async function joinNetwork(startup: Startup, { signer, bootEpoch }: NodeData): Promise<NodeNetwork> {
  const { config, clock, metrics, opened } = startup;
  const { name, gossip } = config.node;
  const network = opened.use(await startup.openNetwork());
  const { origin } = signer;
  const protection = gossip.insecure
    ? { sealer: new CleartextSealer(origin), opener: new CleartextOpener(origin) }
    : await network.seal(origin, bootEpoch);
  const maxDatagramBytes = gossip.maxDatagramBytes ?? network.maxDatagramBytes;
  const transport = new SealedTransport({ transport: network.datagrams, ...protection, maxDatagramBytes });
  const access: PeerAccess = {
    signer: new IdentitySigner(network.identityKeys, 'node', clock),
    subject: `node:${name}`,
    fetch: gossip.insecure ? rejectCalls : network.fetch,
  };
  const verifier = new IdentityVerifier(network.identityKeys, 'node', clock);
  exposeIdentityRefusals(metrics, verifier);
  return { ...network, maxDatagramBytes, transport, access, verifier };
}

/**
 * Without seals, anyone can claim that an address belongs to a member. A request would send that address a header with
 * this node's identity.
 */
const rejectCalls: PeerFetch = async () => {
  throw new Error('nodes do not call each other in insecure mode');
};
