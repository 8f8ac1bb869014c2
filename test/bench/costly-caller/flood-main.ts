/** A thread that sends one costly request again and again. It pauses only while the gateway's rate refuses it. */
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { Pool } from 'undici';
import { WebSocket } from 'ws';
import type { CostlyRequest } from './costly-requests.ts';

export interface Flood extends CostlyRequest {
  readonly gateway: string;
  readonly token: string;
  readonly connections: number;
}

const { gateway, token, connections, path, body, isOverWebSocket } = workerData as Flood;
const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
const pool = new Pool(gateway, { connections });
const bytes = Buffer.from(body.replace('@', '@'.repeat(8)));
const place = bytes.indexOf('@');
let serial = Date.now() % 10_000_000;

/** A server must not find the document in its cache. */
function nextBody(): Buffer {
  if (place === -1) return bytes;
  const copy = Buffer.from(bytes);
  copy.write(String(serial++).padStart(8, '0'), place);
  return copy;
}

/** Returns the milliseconds for which the gateway will refuse the next one. */
async function post(): Promise<number> {
  const response = await pool.request({ method: 'POST', path, headers, body: nextBody() });
  await response.body.dump();
  const isRefused = response.statusCode === 429 && String(response.headers['ratelimit']).includes(';r=0;');
  return isRefused ? 1_000 : 0;
}

/** Sends the 20 messages a second that a WebSocket may have, until it is closed. */
async function sendByWebSocket(): Promise<number> {
  const socket = new WebSocket(gateway.replace('http', 'ws') + path, 'graphql-transport-ws', { headers });
  const closed = new AbortController();
  await once(socket, 'open');
  socket.on('error', () => {}).on('close', () => closed.abort());
  socket.send('{"type":"connection_init"}');
  await once(socket, 'message', closed);
  while (!closed.signal.aborted) {
    socket.send(nextBody(), { binary: false });
    await Promise.all([once(socket, 'message', closed), delay(50)]).catch(() => {});
  }
  return 0;
}

async function keepSending(): Promise<void> {
  for (;;) {
    const pauseMs = await (isOverWebSocket ? sendByWebSocket() : post()).catch(() => 1_000);
    if (pauseMs > 0) await delay(pauseMs);
  }
}

parentPort?.postMessage('started');
await Promise.all(Array.from({ length: connections }, keepSending));
