import { bullmq, type Connection } from '../bullmq.ts';
import { body, type JobQueue } from '../queue.ts';
import type { RedisServer } from '../redis-server.ts';
import type { JobFlow } from './job-flow.ts';

/** BullMQ has no batches for workers. Instead, each works on as many jobs at the same time. */
export class BullQueue implements JobQueue {
  readonly #server: RedisServer;
  #runs = 0;

  constructor(server: RedisServer) {
    this.#server = server;
  }

  get pid(): number {
    return this.#server.pid;
  }

  async process(flow: JobFlow): Promise<void> {
    const { batch, clients } = flow.load;
    const { Queue, Worker } = bullmq();
    const name = `bench-${++this.#runs}`;
    const options: Connection = { connection: { path: this.#server.path, maxRetriesPerRequest: null } };
    const jobs = Array.from({ length: batch }, () => ({
      name: 'job',
      data: { body },
      opts: { removeOnComplete: true },
    }));
    const { promise: over, resolve, reject } = Promise.withResolvers<void>();
    flow.over.addEventListener('abort', () => resolve());
    const workers = Array.from(
      { length: clients },
      () => new Worker(name, async () => {}, { ...options, concurrency: batch }),
    );
    for (const worker of workers) {
      worker.on('error', reject);
      worker.on('completed', () => flow.finish(1));
    }
    const queues = Array.from({ length: clients }, () => new Queue(name, options));
    const publish = async (queue: (typeof queues)[number]): Promise<void> => {
      while (await flow.mayPublish(batch)) await queue.addBulk(jobs);
    };
    await Promise.all([over, ...queues.map(publish)]);
    await Promise.all([...workers, ...queues].map((each) => each.close()));
  }

  close(): Promise<void> {
    return this.#server.close();
  }
}
