/** Stores for socket.io that flush three copies of every message, as Grapevine does. */
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { NatsServer } from '../../fixtures/servers/nats-server.ts';
import { RedisServer } from '../../fixtures/servers/redis-server.ts';
import { until } from '../../fixtures/until.ts';
import { stream } from './store-clients.ts';
import { applySyncMethod, type SyncMethod } from './sync-method.ts';

const copies = 3;

export interface StoreServers extends AsyncDisposable {
  /** Of the server that takes the writes. */
  readonly url: string;
  readonly pids: readonly number[];
}

/** A publish waits for two copies. The client is connected to the stream's leader, which is the best case for NATS. */
export async function startNatsCopies(method: SyncMethod): Promise<StoreServers> {
  await using resources = new AsyncDisposableStack();
  const servers = await NatsServer.startCluster(copies, (directory) => applySyncMethod(method, directory));
  for (const server of servers) resources.use(server);
  const leader = await until('the stream has all its copies', async () => {
    await using connection = await connect({ servers: servers.map(({ url }) => url) });
    const { streams } = await jetstreamManager(connection, { timeout: 2_000 });
    const republish = { src: stream.name, dest: stream.stored };
    await streams.add({ name: stream.name, subjects: [stream.name], num_replicas: copies, republish });
    const { cluster } = await streams.info(stream.name);
    const isComplete = cluster?.replicas?.filter(({ current }) => current).length === copies - 1;
    return isComplete && servers.find((_server, i) => cluster?.leader === `nats-${i}`);
  });
  return running(leader.url, servers, resources.move());
}

/** A publish waits only for the primary, like one with Grapevine's default `acks`. */
export async function startRedisCopies(): Promise<StoreServers> {
  await using resources = new AsyncDisposableStack();
  const flushing = ['--appendonly', 'yes', '--appendfsync', 'always', '--repl-diskless-sync-delay', '0'];
  const start = async (...more: string[]): Promise<RedisServer> =>
    resources.adopt(await RedisServer.start(...flushing, ...more), (server) => server.stop());
  const primary = await start();
  const servers = [primary];
  while (servers.length < copies) servers.push(await start('--replicaof', '127.0.0.1', String(primary.port)));
  const online = async (): Promise<number> => (await primary.ask('INFO replication')).split('state=online').length - 1;
  await until('the replicas are connected', async () => (await online()) === copies - 1);
  return running(primary.url, servers, resources.move());
}

function running(
  url: string,
  servers: readonly { readonly pid: number | undefined }[],
  resources: AsyncDisposableStack,
): StoreServers {
  return { url, pids: servers.flatMap(({ pid }) => pid ?? []), [Symbol.asyncDispose]: () => resources.disposeAsync() };
}
