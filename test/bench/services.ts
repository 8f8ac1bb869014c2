import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Client, createClient, type Interceptor } from '@connectrpc/connect';
import { createGrpcTransport } from '@connectrpc/connect-node';
import { Messages } from '@grapevine/bff-service/generated/grapevine/v1/messages_pb.ts';
import { connect, type Grapevine } from '@grapevine/client/connect.ts';
import { startCluster } from '../e2e/cluster.ts';
import type { Benchmark, Contender } from './harness.ts';
import { installRivals } from './rivals.ts';
import { JetStream } from './services/jetstream.ts';
import { findSyncMethod, type SyncMethod, syncNeeds } from './services/sync-method.ts';

const body = 'm'.repeat(256);
const topic = 'bench';
const synced = 'NATS JetStream, every message flushed';
/** How that is done, for the reports. */
const syncDetails: Readonly<Record<SyncMethod, string>> = {
  option: 'sync_interval: always',
  'file attribute': 'chattr +S on its folder',
};

/** A client with streams in both directions. */
export interface StreamClient {
  /** Publishes `count` messages and waits until all are acknowledged. */
  publish(body: string, count: number): Promise<void>;
  /** Receives `count` stored messages. */
  receive(count: number): Promise<void>;
}

/**
 * One node, with its own clients, through the gateway as services use it. JetStream has one server, and file storage.
 */
export const services: Benchmark = {
  name: 'services',
  title: `streams of messages of ${body.length} B, one client`,
  figures: [
    {
      what: 'published and acknowledged',
      unit: 'messages/s',
      better: 'higher',
      targets: [{ against: synced, must: 0.5, aim: 1.5 }],
    },
    {
      what: 'received',
      unit: 'messages/s',
      better: 'higher',
      targets: [{ against: synced, must: 0.5, aim: 1.5 }],
    },
  ],
  rounds: 5,
  prepare: async (quick) => {
    installRivals((line) => console.error(line));
    const resources = new AsyncDisposableStack();
    const folder = mkdtempSync(join(tmpdir(), 'grapevine-bench-services-'));
    resources.defer(() => rmSync(folder, { recursive: true }));
    const messages = quick ? 10_000 : 40_000;
    try {
      const cluster = await startCluster({ dataDir: join(folder, 'grapevine'), nodes: 1 });
      resources.defer(async () => void (await cluster.stop()));
      const ours = new OurClients(cluster.gateway, cluster.tokens.operator);
      const usual = resources.use(await JetStream.start(join(folder, 'usual')));
      const contenders = [
        contender('grapevine, every message flushed', ours, messages),
        contender('NATS JetStream, default: flushed every 2 minutes', usual, messages),
      ];
      const method = findSyncMethod(folder);
      if (method === undefined) {
        console.error(`services: ${synced}, is left out, because it needs ${syncNeeds}.`);
      } else {
        const always = resources.use(await JetStream.start(join(folder, 'always'), method));
        // It flushes each message separately, so fewer take as long.
        contenders.push({ ...contender(synced, always, messages / 10, messages), detail: syncDetails[method] });
      }
      return {
        contenders,
        close: () => resources.disposeAsync(),
      };
    } catch (error) {
      await resources.disposeAsync();
      throw error;
    }
  },
};

function contender(name: string, client: StreamClient, published: number, received = published): Contender {
  const rateOf = async (run: Promise<void>, count: number): Promise<number> => {
    const started = performance.now();
    await run;
    return count / ((performance.now() - started) / 1_000);
  };
  return {
    name,
    run: async () => {
      await client.publish(body, published / 8);
      return [
        await rateOf(client.publish(body, published), published),
        await rateOf(client.receive(received), received),
      ];
    },
  };
}

/**
 * Publishes with a generated client, as in docs/build/grpc-typescript.md, and receives with the client library, which
 * uses the same API.
 */
class OurClients implements StreamClient {
  readonly #messages: Client<typeof Messages>;
  readonly #library: Grapevine;
  #since = '';

  constructor(url: string, token: string) {
    const authenticate: Interceptor = (next) => (request) => {
      request.header.set('authorization', `Bearer ${token}`);
      return next(request);
    };
    this.#messages = createClient(Messages, createGrpcTransport({ baseUrl: url, interceptors: [authenticate] }));
    this.#library = connect({ url, token });
  }

  async publish(body: string, count: number): Promise<void> {
    this.#since = (await this.#messages.list({ topic, before: 'end', limit: 1 })).consistencyToken;
    const requests = async function* () {
      for (let i = 0; i < count; i++) yield { message: { topic, body } };
    };
    for await (const { result } of this.#messages.publishStream(requests())) {
      if (result.case !== 'published') throw new Error(`A message was rejected: ${result.value?.message}`);
    }
  }

  async receive(count: number): Promise<void> {
    let left = count;
    for await (const _message of this.#library.subscribe(topic, { since: this.#since })) if (--left === 0) return;
  }
}
