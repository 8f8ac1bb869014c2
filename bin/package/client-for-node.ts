/**
 * `grapevine/client` as Node loads it: with a faster `fetch`, and with the WebSocket of the package ws for Node 20,
 * which has none. Modules are loaded on demand, so that this bundle also runs in browsers, to which servers send the
 * file that Node resolves.
 */
// biome-ignore-all lint/performance: this is an entry of the package.
import { type ConnectOptions, Grapevine as PortableGrapevine } from '../../client/src/connect.ts';
import { nodeFetch, prefersNodeFetch } from './node-fetch.ts';

export * from '../../client/src/connect.ts';

export class Grapevine extends PortableGrapevine {
  constructor(options: ConnectOptions) {
    const WebSocket = options.WebSocket ?? globalThis.WebSocket ?? import('ws').then(({ WebSocket }) => WebSocket);
    const fetch = options.fetch ?? (prefersNodeFetch ? (nodeFetch as typeof globalThis.fetch) : globalThis.fetch);
    super({ ...options, fetch, WebSocket });
  }
}

export function connect(options: ConnectOptions): Grapevine {
  return new Grapevine(options);
}
