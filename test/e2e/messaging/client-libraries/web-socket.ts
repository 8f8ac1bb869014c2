import { type Client, createClient } from 'graphql-ws';
import type { Cluster } from '../../cluster.ts';

/** A WebSocket client like a browser's, which cannot set headers. */
export function webSocketClient({ gateway, tokens }: Cluster): Client {
  return createClient({
    url: `${gateway.replace('http', 'ws')}/web/graphql`,
    connectionParams: { authToken: tokens.web },
    // The library would subscribe again from the old position.
    retryAttempts: 0,
  });
}
