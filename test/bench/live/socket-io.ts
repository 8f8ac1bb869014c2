import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { join } from 'node:path';
import { SignJWT } from 'jose';
import { WebSocket } from 'ws';
import { startNode } from '../proxies/contenders.ts';
import { childServer, type LiveServer, post } from './live-server.ts';
import type { StoreServers } from './store-servers.ts';

const program = new URL('./socket-io-server.ts', import.meta.url);

/** Prefixes of packets, from the protocols of Engine.IO 4 and Socket.IO 5. */
const packets = { open: '0', ping: '2', pong: '3', connect: '40', eventWithAck: '420', ack: '430' };

/** Its clients are bare WebSockets, as those of the others are. It stops `store` when it ends. */
export async function startSocketIo(directory: string, store?: StoreServers): Promise<LiveServer> {
  await using resources = new AsyncDisposableStack();
  resources.use(store);
  const secret = randomBytes(32);
  const args = [secret.toString('hex'), ...(store === undefined ? [] : [store.url])];
  const { port, child } = await startNode('socket.io', program, args, join(directory, 'log'), {});
  const { pids } = resources.use(childServer(child));
  const tokenOf = (sub: string, scope: string): Promise<string> =>
    new SignJWT({ sub, scope }).setProtectedHeader({ alg: 'HS256' }).sign(secret);
  const headers = { authorization: `Bearer ${await tokenOf('mobile', 'room/*')}` };
  const running = resources.move();
  return {
    pids: [...pids, ...(store?.pids ?? [])],
    async subscribe(user, topics) {
      const token = await tokenOf(`user-${user}`, `room/* inbox/${user}`);
      const socket = new WebSocket(`ws://127.0.0.1:${port}/socket.io/?EIO=4&transport=websocket`);
      socket.on('message', (data) => {
        const text = String(data);
        if (text === packets.ping) socket.send(packets.pong);
        else if (text.startsWith(packets.open)) socket.send(packets.connect + JSON.stringify({ token }));
        else if (text.startsWith(packets.connect)) socket.send(packets.eventWithAck + JSON.stringify(['join', topics]));
        else if (text.startsWith(packets.ack)) socket.emit('joined');
      });
      await once(socket, 'joined');
      return socket;
    },
    publish: (topic, body) => post(`http://127.0.0.1:${port}/publish`, JSON.stringify({ topic, body }), headers),
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}
