import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { rival } from './rivals.ts';

/** The parts of the client that the benchmarks use. */
export interface RedisClient {
  connect(): Promise<unknown>;
  on(event: 'error', listener: (error: Error) => void): void;
  xAdd(key: string, id: '*', fields: Record<string, string>): Promise<string>;
  close(): Promise<void>;
}
interface RedisModule {
  createClient(options: { readonly socket: { readonly path: string } }): RedisClient;
}

/** Deadline for the server's first response, in milliseconds. */
const startMs = 10_000;

/**
 * A Redis server that syncs its append-only file before it responds. It listens on a Unix socket, its fastest
 * connection.
 */
export class RedisServer {
  readonly path: string;
  readonly client: RedisClient;
  readonly #process: ChildProcess;

  private constructor(path: string, client: RedisClient, process: ChildProcess) {
    this.path = path;
    this.client = client;
    this.#process = process;
  }

  /** `redis-server` must be on PATH. Its data and socket go into `folder`. */
  static async start(directory: string): Promise<RedisServer> {
    const data = join(directory, 'redis');
    const path = join(data, 'socket');
    mkdirSync(data, { recursive: true });
    const options = {
      port: '0',
      unixsocket: path,
      dir: data,
      save: '',
      appendonly: 'yes',
      appendfsync: 'always',
      'auto-aof-rewrite-percentage': '0',
    };
    const args = Object.entries(options).flatMap(([name, value]) => [`--${name}`, value]);
    const server = spawn('redis-server', args, { stdio: 'ignore' });
    const failed = once(server, 'exit').then(() => Promise.reject(new Error('redis-server ended immediately.')));
    const client = await Promise.race([connect(path), failed]);
    return new RedisServer(path, client, server);
  }

  get pid(): number {
    return this.#process.pid ?? 0;
  }

  async close(): Promise<void> {
    await this.client.close();
    this.#process.kill();
    await once(this.#process, 'exit');
  }
}

async function connect(path: string): Promise<RedisClient> {
  const { createClient } = rival('redis') as RedisModule;
  const deadline = performance.now() + startMs;
  for (;;) {
    const client = createClient({ socket: { path } });
    client.on('error', () => {});
    const answer = client.connect().then(
      () => true,
      () => false,
    );
    if (await Promise.race([answer, delay(200, false)])) return client;
    if (performance.now() > deadline) throw new Error(`redis-server did not respond within ${startMs} ms.`);
  }
}
