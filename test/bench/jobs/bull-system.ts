import { once } from 'node:events';
import { bullmq } from '../bullmq.ts';
import { RedisServer } from '../redis-server.ts';
import type { JobSystem } from './loads.ts';

/** BullMQ on one Redis server, whose data goes into `folder`. */
export async function bullSystem(directory: string, name: string): Promise<JobSystem> {
  const { Queue, Worker } = bullmq();
  const server = await RedisServer.start(directory);
  const connection = { path: server.path, maxRetriesPerRequest: null };
  const queue = new Queue(name, { connection });
  return {
    pids: [server.pid],
    publish: (job) => queue.add('job', job, { removeOnComplete: true }),
    work: async (concurrency, handle, signal) => {
      const worker = new Worker(name, async () => handle(), { connection, concurrency });
      await once(signal, 'abort');
      await worker.close();
    },
    close: async () => {
      await queue.close();
      await server.close();
    },
  };
}
