import { type Release, releasedCheckout } from '../../fixtures/released-checkout.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import type { Prepared } from '../harness.ts';
import { installRivals } from '../rivals.ts';
import { startGrapevine } from './grapevine.ts';
import type { LiveServer, StartLiveServer } from './live-server.ts';
import { startNchan } from './nchan.ts';
import { startSocketIo } from './socket-io.ts';
import { startNatsCopies, startRedisCopies } from './store-servers.ts';
import type { SyncMethod } from './sync-method.ts';

export interface Product {
  readonly name: string;
  readonly detail?: string;
  readonly start: StartLiveServer;
}

/** Starts a server, puts a load on it and returns figures. */
type Part = (start: (sockets: number) => Promise<LiveServer>, quick: boolean) => Promise<readonly number[]>;

export const ours: Product = { name: 'grapevine', detail: 'gateway, BFFs and three nodes', start: startGrapevine };
export const lingering: Product = {
  name: 'grapevine with lingerMs 25',
  start: (directory, sockets) =>
    startGrapevine(directory, sockets, { environment: { GRAPEVINE_BFF_MOBILE__LINGER_MS: '25' } }),
};
export function released(release: Release): Product {
  const start: StartLiveServer = (directory, sockets) =>
    startGrapevine(directory, sockets, { checkout: releasedCheckout(release) });
  return { name: `release ${release}`, start };
}
export const socketIo: Product = {
  name: 'socket.io',
  detail: 'stores nothing',
  start: (directory) => startSocketIo(directory),
};
export const withRedis: Product = {
  name: 'socket.io and three Redis servers',
  detail: 'every message flushed',
  start: async (directory) => startSocketIo(directory, await startRedisCopies()),
};
export function withNats(method: SyncMethod): Product {
  return {
    name: 'socket.io and three NATS servers',
    detail: 'every message flushed',
    start: async (directory) => startSocketIo(directory, await startNatsCopies(method)),
  };
}
export const nchan: Product = { name: 'Nchan', detail: 'checks no tokens, stores in memory', start: startNchan };

/** Every part starts its server again, because a process keeps the memory that it has used once. */
export function liveContenders(products: readonly Product[], parts: readonly Part[], quick: boolean): Prepared {
  installRivals((line) => console.error(line));
  return {
    parts: parts.length,
    contenders: products.map(({ start, ...names }) => ({
      ...names,
      run: async (part) => {
        await using directory = await temporaryFolder();
        return (await parts[part]?.((sockets) => start(directory.path, sockets), quick)) ?? [];
      },
    })),
  };
}
