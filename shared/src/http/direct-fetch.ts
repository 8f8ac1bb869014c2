import { connector } from '../http-client/connector.ts';
import { PeerClients } from '../http-client/peer-fetch.ts';

/**
 * Idle connections close after this time. A process that stops waits for open connections, so all nodes of a cluster
 * would wait for each other.
 */
const idleMs = 500;
const connectTimeoutMs = 10_000;

/**
 * Sends requests between processes of one cluster without certificates of their own. This function ignores the proxy
 * settings of the environment, because a proxy for outgoing requests often cannot reach hosts inside the network.
 */
export const directFetch = new PeerClients({ connect: connector({ timeoutMs: connectTimeoutMs }), idleMs }).fetch;
