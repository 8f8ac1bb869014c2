/** A service with `actsForCaller` hands out the identities that it gets, so that tests can make its calls. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import type { Entry, Way } from './way.ts';

/** Starts the service, and returns the gateway's settings for it. */
export async function startOwnBff(resources: AsyncDisposableStack): Promise<object> {
  const server = createServer(({ headers }, response) => response.end(headers[identityHeader]));
  resources.defer(() => void server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const instances = [`http://127.0.0.1:${(server.address() as AddressInfo).port}`];
  return {
    upstreams: { own: { instances, healthCheck: 'none', actsForCaller: true } },
    extraRoutes: [{ name: 'own', path: '/own', upstream: 'own', scopes: 'authenticated' }],
  };
}

/** Returns `way` as the service takes it: with the identity that it has got for the caller's token. */
export function throughOwnBff(way: Way, gateway: string): Way {
  const entries = Array.from(way.entries, ([name, entry]): [string, Entry] => [
    name,
    async (call) => {
      const response = await fetch(`${gateway}/own`, { headers: { authorization: `Bearer ${call.token}` } });
      return entry({ ...call, token: await response.text() });
    },
  ]);
  return { ...way, name: `${way.name} in an own BFF`, entries: new Map(entries) };
}
