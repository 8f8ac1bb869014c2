import { createSecureContext } from 'node:tls';
import { Agent, buildConnector, setGlobalDispatcher } from 'undici';
import type { Site } from './site.ts';

export const balancedUrl = 'https://grapevine.example:8443';
/** Milliseconds after which a gateway that does not accept a connection is passed over. */
const connectMs = 5_000;

/**
 * Makes this process trust the deployment's certificates, and gives it one of them, so that it can call nodes.
 * Connections to `balancedUrl` go to the gateways in turn, and to the next one if that fails.
 */
export async function connectTo(site: Site): Promise<void> {
  const read = (name: string) => site.read(`a.example/${name}`);
  const credentials = { ca: await read('ca.pem'), cert: await read('tls.pem'), key: await read('tls.key') };
  const secureContext = createSecureContext(credentials);
  const [direct, impatient] = [
    buildConnector({ secureContext }),
    buildConnector({ secureContext, timeout: connectMs }),
  ];
  let turn = 0;
  const connect: buildConnector.connector = (options, callback) => {
    if (options.hostname !== new URL(balancedUrl).hostname) return direct(options, callback);
    const attempt = (index: number, left: number): void => {
      const hostname = site.hosts[index % site.hosts.length] ?? '';
      impatient({ ...options, hostname, host: hostname, servername: hostname }, (...result) =>
        result[0] !== null && left > 0 ? attempt(index + 1, left - 1) : callback(...result),
      );
    };
    attempt(turn++, site.hosts.length - 1);
  };
  setGlobalDispatcher(new Agent({ connect }));
}
