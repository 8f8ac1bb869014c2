/** Checks the health of an overloaded cluster, as a load balancer would. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { Outcome, Target } from './generator.ts';

export const healthPath = '/healthz';

export interface HealthChecks {
  readonly gateway: Omit<Target, 'keepsConnections'>;
  /** The ports of the BFFs and nodes. */
  readonly others: readonly number[];
  readonly ms: number;
}

/** The checks run in a thread of their own. Beside the load, their time would include the generator's own delays. */
export async function checkHealth(checks: HealthChecks): Promise<Outcome[]> {
  await using worker = new Worker(new URL('./health-worker.ts', import.meta.url), { workerData: checks });
  const [outcomes] = await once(worker, 'message');
  return outcomes;
}
