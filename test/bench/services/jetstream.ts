import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { lastingPort } from '../../fixtures/lasting-port.ts';
import { rival } from '../rivals.ts';
import type { StreamClient } from '../services.ts';
import { applySyncMethod, type SyncMethod } from './sync-method.ts';

/** The parts of the client that this benchmark uses. */
interface Connection {
  close(): Promise<void>;
}
interface TransportModule {
  connect(options: { readonly servers: string; readonly maxReconnectAttempts?: number }): Promise<Connection>;
}
interface JetStreamModule {
  jetstream(connection: Connection): JetStreamClient;
  jetstreamManager(connection: Connection): Promise<{
    readonly streams: {
      add(options: object): Promise<unknown>;
      info(name: string): Promise<{ state: { last_seq: number } }>;
    };
  }>;
}
interface JetStreamClient {
  publish(subject: string, payload: string, options: { readonly timeout: number }): Promise<unknown>;
  readonly consumers: {
    get(stream: string, options: object): Promise<{ consume(options: object): Promise<AsyncIterable<unknown>> }>;
  };
}

const name = 'bench';
/** Unacknowledged messages: as many as the service reads ahead from one client. */
const inFlight = 512;
/** Timeout of one publish in milliseconds: with a slow disk, the last of those in flight waits for 512 flushes. */
const publishMs = 120_000;

/** A JetStream server with one stream in files, and its own client. */
export class JetStream implements StreamClient, AsyncDisposable {
  readonly #server: ChildProcess;
  readonly #connection: Connection;
  readonly #client: JetStreamClient;
  #stored = 0;

  private constructor(server: ChildProcess, connection: Connection) {
    this.#server = server;
    this.#connection = connection;
    this.#client = (rival('@nats-io/jetstream') as JetStreamModule).jetstream(connection);
  }

  /** `nats-server` must be on PATH. It keeps its data in `folder`. */
  static async start(folder: string, sync?: SyncMethod): Promise<JetStream> {
    mkdirSync(folder, { recursive: true });
    const port = await lastingPort();
    const flushing = sync === undefined ? '' : applySyncMethod(sync, folder);
    const config = join(folder, 'nats.conf');
    writeFileSync(
      config,
      `listen: "127.0.0.1:${port}"\njetstream { store_dir: ${JSON.stringify(folder)}\n${flushing} }\n`,
    );
    const server = spawn('nats-server', ['-c', config], { stdio: ['ignore', 'ignore', 'pipe'] });
    const ended = Promise.all([text(server.stderr), once(server, 'exit')]).then(([reason]) => {
      throw new Error(`nats-server ended: ${reason}`);
    });
    ended.catch(() => {});
    const connection = await Promise.race([connect(port), ended]);
    const manager = await (rival('@nats-io/jetstream') as JetStreamModule).jetstreamManager(connection);
    await manager.streams.add({ name, subjects: [name], storage: 'file', num_replicas: 1 });
    return new JetStream(server, connection);
  }

  async publish(body: string, count: number): Promise<void> {
    let left = count;
    const publisher = async (): Promise<void> => {
      while (left-- > 0) await this.#client.publish(name, body, { timeout: publishMs });
    };
    await Promise.all(Array.from({ length: inFlight }, publisher));
    this.#stored += count;
  }

  /** Reads the stream from its start, again if it has fewer messages. */
  async receive(count: number): Promise<void> {
    for (let left = count; left > 0; left -= this.#stored) await this.#read(Math.min(left, this.#stored));
  }

  async #read(count: number): Promise<void> {
    const consumer = await this.#client.consumers.get(name, { deliver_policy: 'all' });
    let left = count;
    for await (const _message of await consumer.consume({ max_messages: inFlight })) if (--left === 0) return;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#connection.close();
    this.#server.kill();
    if (this.#server.exitCode === null) await once(this.#server, 'exit');
  }
}

async function connect(port: number): Promise<Connection> {
  const { connect: open } = rival('@nats-io/transport-node') as TransportModule;
  const deadline = performance.now() + 10_000;
  for (;;) {
    try {
      return await open({ servers: `127.0.0.1:${port}` });
    } catch (error) {
      if (performance.now() > deadline) throw error;
    }
  }
}
