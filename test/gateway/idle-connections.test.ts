import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { afterEach, test } from 'node:test';
import { type RunningGateway, startRunningGateway } from './support/running-gateway.ts';

/** Load balancers keep idle connections for up to 600 s. */
const longestAtBalancers = 600;

let gateway: RunningGateway;
const sockets: Socket[] = [];
afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy();
  await gateway.stop();
});

/** Sends a request on a new connection, and returns for how many seconds the gateway will keep that connection open. */
async function promisedSeconds(): Promise<number> {
  const socket = connect({ port: gateway.port, host: '127.0.0.1' });
  sockets.push(socket);
  socket.write('GET /console/ HTTP/1.1\r\nHost: a\r\n\r\n');
  const [head] = (await once(socket, 'data')) as [Buffer];
  return Number(/^keep-alive: timeout=(\d+)\r$/im.exec(head.toString('latin1'))?.[1]);
}

test('idle connections outlast those of load balancers', async () => {
  gateway = await startRunningGateway();
  assert.ok((await promisedSeconds()) > longestAtBalancers);
});

test('they are closed after the configured time', async () => {
  gateway = await startRunningGateway({ idleConnectionMs: 1_000 });
  assert.equal(await promisedSeconds(), 1);
  await once(sockets[0] ?? assert.fail(), 'close');
});

test('they are closed sooner while many connections are open', async () => {
  gateway = await startRunningGateway({ maxConnections: 4 });
  for (let count = 0; count < 2; count++) assert.ok((await promisedSeconds()) > longestAtBalancers);
  assert.equal(await promisedSeconds(), 75);
});
