/** The main paths, each as users take it: through the gateway, and as an end user where one can. */
import { EventEmitter, once } from 'node:events';
import { connect } from '../../bin/package/client-for-node.ts';
import { type ChatClient, LibraryClient, PhoneClient } from '../bench/chat-mix/chat-clients.ts';
import { call, cursorsOf, pageSize, publishBatch, rooms } from '../bench/pages/history.ts';
import { firstScreenRequest } from '../bench/pages/requests.ts';
import { endUserToken } from '../bench/proxies/bearers.ts';
import type { DefaultCluster } from '../bench/publish-path/default-cluster.ts';
import { type Api, publishRequest, text } from '../bench/publish-path/requests.ts';
import { send } from '../bench/publish-path/send.ts';

/** Takes a path once. `number` counts the operations of the path, from 0. */
export interface Operation {
  (number: number): Promise<unknown>;
  /** Runs before each operation, and is not counted. */
  readonly arrange?: (number: number) => Promise<unknown>;
}

export interface Path {
  readonly name: string;
  /** The kinds of process on the path. The others only idle. */
  readonly roles: readonly string[];
  prepare(cluster: DefaultCluster, resources: AsyncDisposableStack): Operation | Promise<Operation>;
}

/** The gateway forwards this path to a service of its own. */
export const proxiedPath = '/shop';

const liveTopic = 'chat/live';
const users = 5;
const subscribers = 20;
const batchSize = 50;
/** So many that the records of one batch are rarely neighbours in an index. */
const scatteredTopics = 5_000;
/** With the 20 rooms, that is enough for all uncached reads of both APIs to get different pages. */
const pagesPerRoom = 4;

/** Publishes the messages that the paths read. */
export async function fillRooms(cluster: DefaultCluster): Promise<void> {
  const perBatch = 5;
  const topics = Array(perBatch).fill(rooms).flat();
  for (let number = 0; number <= (pagesPerRoom * pageSize) / perBatch; number++) {
    await publishBatch(cluster, topics, number);
  }
}

/** Returns the token of each operation's user. */
function usersOf({ tokenKey }: DefaultCluster): (number: number) => string {
  const tokens = Array.from({ length: users }, (_, user) => endUserToken(user, ['rooms/*', 'chat/*'], tokenKey));
  return (number) => tokens[number % users] ?? '';
}

function operatorOf({ gateway, operatorToken }: DefaultCluster, resources: AsyncDisposableStack) {
  return resources.adopt(connect({ url: gateway, token: operatorToken }), (client) => client.close());
}

/** Returns the client of each operation's user: a phone for bff-mobile, and the library for bff-web. */
function chatClientsOf(
  api: Api,
  cluster: DefaultCluster,
  resources: AsyncDisposableStack,
): (number: number) => ChatClient {
  const tokenOf = usersOf(cluster);
  const clients = new Map<number, ChatClient>();
  const create = (user: number): ChatClient =>
    api === 'mobile'
      ? new PhoneClient(cluster.gateway, tokenOf(user))
      : resources.use(new LibraryClient(cluster.gateway, tokenOf(user)));
  return (number) => clients.getOrInsertComputed(number % users, create);
}

function pagesOf(api: Api, ownRooms: readonly string[]): Path[] {
  const roles = ['gateway', `bff-${api}`, 'node'];
  /** As in a busy cluster, the reader's consistency token is newer than every page. */
  const withNewToken = (clientOf: (number: number) => ChatClient, read: Operation): Operation =>
    Object.assign(read, { arrange: (number: number) => clientOf(number).publish('chat/elsewhere', text, 3) });
  return [
    {
      name: `${api} cached page`,
      roles,
      prepare(cluster, resources) {
        const clientOf = chatClientsOf(api, cluster, resources);
        return withNewToken(clientOf, (number) => clientOf(number).read('rooms/0'));
      },
    },
    {
      name: `${api} uncached page`,
      roles,
      async prepare(cluster, resources) {
        const clientOf = chatClientsOf(api, cluster, resources);
        const cursors = await Promise.all(ownRooms.map((room) => cursorsOf(cluster, room)));
        return withNewToken(clientOf, (number) => {
          const room = number % ownRooms.length;
          const before = cursors[room]?.[(1 + Math.floor(number / ownRooms.length)) * pageSize];
          return clientOf(number).read(ownRooms[room] ?? '', before);
        });
      },
    },
  ];
}

function lonePublish(api: Api): Path {
  return {
    name: `${api} lone publish`,
    roles: ['gateway', `bff-${api}`, 'node'],
    prepare(cluster) {
      const tokenOf = usersOf(cluster);
      // With three copies, the work of all nodes is done when the response arrives.
      return (number) => send(cluster, { ...publishRequest(api, 3, 'chat/lone'), token: tokenOf(number) });
    },
  };
}

/** The worst case for the indexes and their parity, as in an import: each message has a key, and another topic. */
const scatteredPublish: Path = {
  name: `publish of ${batchSize} with keys to scattered topics`,
  roles: ['node'],
  async prepare(cluster) {
    const batches = scatteredTopics / batchSize;
    const publish = (number: number): Promise<unknown> => {
      const items = Array.from({ length: batchSize }, (_, i) => ({
        topic: `customers/${i * batches + (number % batches)}`,
        key: `order-${Math.floor(number / batches)}`,
        body: text,
        idempotencyKey: crypto.randomUUID(),
      }));
      return call(cluster, '/mobile/v1/outbox?acks=3', { items });
    };
    for (let number = 0; number < batches; number++) await publish(number);
    return (number) => publish(batches + number);
  },
};

export const paths: readonly Path[] = [
  {
    name: 'proxied call',
    roles: ['gateway'],
    prepare(cluster) {
      const tokenOf = usersOf(cluster);
      return (number) => send(cluster, { name: 'shop', method: 'GET', path: proxiedPath, token: tokenOf(number) });
    },
  },
  lonePublish('mobile'),
  lonePublish('web'),
  {
    name: 'lone publish by the library',
    roles: ['gateway', 'bff-mobile', 'node'],
    prepare(cluster, resources) {
      const clientOf = chatClientsOf('web', cluster, resources);
      return (number) => clientOf(number).publish('chat/lone', text, 3);
    },
  },
  {
    name: 'first screen',
    roles: ['gateway', 'bff-mobile', 'node'],
    async prepare(cluster) {
      const tokenOf = usersOf(cluster);
      const request = await firstScreenRequest(cluster);
      return (number) => send(cluster, { ...request, token: tokenOf(number) });
    },
  },
  {
    name: `publish of ${batchSize} in a batch`,
    roles: ['gateway', 'bff-mobile', 'node'],
    prepare: (cluster) => (number) => publishBatch(cluster, Array(batchSize).fill('orders'), number),
  },
  // This path is slow, so it comes before the voters have work. Their timers would add requests to most operations.
  scatteredPublish,
  {
    name: 'conditional publish',
    roles: ['gateway', 'bff-mobile', 'node'],
    prepare(cluster, resources) {
      const client = operatorOf(cluster, resources);
      let newest: string | null = null;
      return async () => {
        newest = (await client.publishIf('cards', text, { key: 'card', newest })).id;
      };
    },
  },
  {
    name: `delivery to ${subscribers} subscribers`,
    roles: ['gateway', 'bff-web', 'node'],
    async prepare(cluster, resources) {
      const tokenOf = usersOf(cluster);
      const clientOf = (user: number) => resources.use(new LibraryClient(cluster.gateway, tokenOf(user)));
      const inboxes = Array.from({ length: subscribers }, () => new EventEmitter());
      for (const [user, inbox] of inboxes.entries())
        await clientOf(user).subscribe(liveTopic, () => inbox.emit('message'));
      const publisher = clientOf(0);
      return () =>
        Promise.all([...inboxes.map((inbox) => once(inbox, 'message')), publisher.publish(liveTopic, text, 3)]);
    },
  },
  {
    name: 'job',
    roles: ['gateway', 'bff-mobile', 'bff-service', 'node'],
    prepare(cluster, resources) {
      const queue = operatorOf(cluster, resources).queue('mails');
      const jobs = new EventEmitter();
      const stopping = new AbortController();
      const working = queue.work(() => void jobs.emit('run'), { signal: stopping.signal });
      resources.defer(async () => {
        stopping.abort();
        await working;
      });
      return () => Promise.all([once(jobs, 'run'), queue.add(text)]);
    },
  },
  // Pages come last: for some seconds after one, its BFF follows the changes of topics, which adds to each publish.
  ...pagesOf('mobile', rooms.slice(0, 10)),
  ...pagesOf('web', rooms.slice(10)),
];
