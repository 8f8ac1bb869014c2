import { randomUUID } from 'node:crypto';
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { connect, type Grapevine } from '../../bin/package/client-for-node.ts';
import { NatsServer } from '../fixtures/servers/nats-server.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { until } from '../fixtures/until.ts';
import { type Benchmark, type Contender, median } from './harness.ts';
import { startDefaultCluster } from './publish-path/default-cluster.ts';

const callers = 64;
const body = 'x'.repeat(256);
const halfRefused = 'conditional publish, every second one refused';
const plain = 'publish with acks 2';
const sharing = 'publish with acks 2, batched by one shared client';

/** Replaces the value of one key, again and again. */
type Write = () => Promise<unknown>;

/** Conditional publishes by the library for Node, through the gateway. Each caller has its own key. */
export const conditional: Benchmark = {
  name: 'conditional',
  title: 'conditional publishes of 256 B, default cluster',
  figures: [
    { what: 'one caller', unit: 'ms', better: 'lower', targets: [{ against: plain, must: 1 / 4 }] },
    { what: `${callers} callers`, unit: 'calls/s', better: 'higher', targets: [{ against: plain, must: 0.34 }] },
  ],
  rounds: 5,
  prepare: async (quick) => {
    await using resources = new AsyncDisposableStack();
    const { path } = resources.use(await temporaryFolder());
    const cluster = resources.adopt(await startDefaultCluster('grapevine', path), (one) => one.close());
    const newClient = (): Grapevine =>
      resources.adopt(connect({ url: cluster.gateway, token: cluster.token }), (client) => client.close());
    const shared = newClient();
    const writers = {
      grapevine: () => conditionally(newClient()),
      [halfRefused]: () => everySecondRefused(newClient()),
      [plain]: () => plainly(newClient()),
      [sharing]: () => plainly(shared),
      'NATS key-value update, three servers, default flushing': await natsUpdates(resources),
    };
    const runMs = quick ? 1_000 : 3_000;
    const contenders = Object.entries(writers).map(([name, newWriter]): Contender => {
      const writes = Array.from({ length: callers }, newWriter);
      return { name, run: async () => [median(await timesOf(writes.slice(0, 1), runMs)), await rateOf(writes, runMs)] };
    });
    // Warms up the compilers of all processes.
    for (const contender of contenders) await contender.run(0);
    const running = resources.move();
    return { contenders, close: () => running.disposeAsync() };
  },
};

function conditionally(client: Grapevine): Write {
  const key = randomUUID();
  let newest: string | null = null;
  return async () => {
    newest = (await client.publishIf('cards', body, { key, newest })).id;
  };
}

function everySecondRefused(client: Grapevine): Write {
  const key = randomUUID();
  let newest: string | null = null;
  let calls = 0;
  return async () => {
    const isRefused = calls++ % 2 === 1;
    try {
      newest = (await client.publishIf('cards', body, { key, newest: isRefused ? null : newest })).id;
    } catch (error) {
      if (!isRefused || (error as { code?: string }).code !== 'KEY_CHANGED') throw error;
    }
  };
}

function plainly(client: Grapevine): Write {
  const key = randomUUID();
  return () => client.publish('notes', body, { key, acks: 2 });
}

/** A bucket is a stream with these settings, and `update` a publish that expects the last sequence of its subject. */
async function natsUpdates(resources: AsyncDisposableStack): Promise<() => Write> {
  const [server] = (await NatsServer.startCluster(3)).map((one) => resources.use(one));
  if (server === undefined) throw new RangeError('A cluster has servers.');
  const connection = resources.adopt(await server.connect(), (one) => one.close());
  const bucket = { name: 'KV_cards', subjects: ['$KV.cards.>'], num_replicas: 3, max_msgs_per_subject: 1 };
  await until('NATS has a leader', async () => (await jetstreamManager(connection)).streams.add(bucket));
  const client = jetstream(connection);
  return () => {
    const subject = `$KV.cards.${randomUUID()}`;
    let lastSubjectSequence = 0;
    return async () => {
      lastSubjectSequence = (await client.publish(subject, body, { expect: { lastSubjectSequence } })).seq;
    };
  };
}

/** Runs each write in a loop for `runMs`. Returns the milliseconds that each call took. */
async function timesOf(writes: readonly Write[], runMs: number): Promise<number[]> {
  const times: number[] = [];
  const endMs = performance.now() + runMs;
  const loop = async (write: Write): Promise<void> => {
    for (let startedMs = performance.now(); startedMs < endMs; startedMs = performance.now()) {
      await write();
      times.push(performance.now() - startedMs);
    }
  };
  await Promise.all(writes.map(loop));
  return times;
}

async function rateOf(writes: readonly Write[], runMs: number): Promise<number> {
  const startedMs = performance.now();
  const { length } = await timesOf(writes, runMs);
  return (length * 1_000) / (performance.now() - startedMs);
}
