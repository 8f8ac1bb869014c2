import { once } from 'node:events';
import { join } from 'node:path';
import { until } from '../../fixtures/until.ts';
import { rival } from '../rivals.ts';
import type { JobSystem } from './loads.ts';
import { startRabbitNodes } from './rabbit-nodes.ts';

/** The parts of amqplib that the benchmark uses. */
interface Amqp {
  connect(url: string, options: { readonly noDelay: boolean }): Promise<Connection>;
}
interface Connection {
  createChannel(): Promise<Channel>;
  createConfirmChannel(): Promise<Channel>;
  close(): Promise<void>;
}
interface Channel {
  assertQueue(queue: string, options: object): Promise<unknown>;
  sendToQueue(queue: string, content: Buffer, options: object, onConfirm: (error: unknown) => void): void;
  prefetch(count: number): Promise<unknown>;
  consume(queue: string, onMessage: (message: { readonly content: Buffer }) => void): Promise<unknown>;
  ack(message: object): void;
  close(): Promise<void>;
}

const nodeCount = 3;

/** A quorum queue on three nodes, each of which flushes every job. The client is connected to the queue's leader. */
export async function rabbitSystem(directory: string, queue: string): Promise<JobSystem> {
  const amqp = rival('amqplib') as Amqp;
  await using resources = new AsyncDisposableStack();
  const connect = (url: string): Promise<Connection> => amqp.connect(url, { noDelay: true });
  const { pids, connections, copies } = await startRabbitNodes(
    join(directory, 'rabbit'),
    nodeCount,
    resources,
    connect,
  );
  for (const one of connections) resources.defer(() => one.close());
  const [connection] = connections;
  if (connection === undefined) throw new Error('Expected a connection to RabbitMQ.');
  const publisher = await connection.createConfirmChannel();
  await publisher.assertQueue(queue, { arguments: { 'x-queue-type': 'quorum' } });
  await until('every node of RabbitMQ has the queue', () => copies() === nodeCount);
  const running = resources.move();
  return {
    pids,
    publish: (job) =>
      new Promise<void>((resolve, reject) => {
        const content = Buffer.from(JSON.stringify(job));
        publisher.sendToQueue(queue, content, { persistent: true }, (error) => (error ? reject(error) : resolve()));
      }),
    work: async (concurrency, handle, signal) => {
      const stopped = once(signal, 'abort');
      const consumer = await connection.createChannel();
      await consumer.prefetch(concurrency);
      await consumer.consume(queue, (message) => {
        // The other libraries parse their jobs too.
        JSON.parse(String(message.content));
        handle();
        consumer.ack(message);
      });
      await stopped;
      await consumer.close();
    },
    close: () => running.disposeAsync(),
  };
}
