import { once } from 'node:events';
import { bullmq } from '../bullmq.ts';
import { RedisServer } from '../redis-server.ts';
import type { JobSystem } from './loads.ts';

/** BullMQ on one Redis server, whose data goes into `folder`. */
export async function bullSystem(folder: string): Promise<JobSystem> {
  const { Queue, Worker } = bullmq();
  const server = await RedisServer.start(folder);
  const connection = { path: server.path, maxRetriesPerRequest: null };
  const queues = new Map<string, InstanceType<typeof Queue>>();
  const queueOf = (name: string) => queues.getOrInsertComputed(name, () => new Queue(name, { connection }));
  return {
    pids: [server.pid],
    publish: (queue, job) => queueOf(queue).add('job', job, { removeOnComplete: true }),
    work: async (queue, concurrency, handle, signal) => {
      const worker = new Worker(queue, async () => handle(), { connection, concurrency });
      await once(signal, 'abort');
      await worker.close();
    },
    close: async () => {
      for (const queue of queues.values()) await queue.close();
      await server.close();
    },
  };
}
