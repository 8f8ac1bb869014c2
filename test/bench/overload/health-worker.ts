/** The thread of `checkHealth`. Each check opens a connection, as those of load balancers do. */
import { parentPort, workerData } from 'node:worker_threads';
import { Generator, type Outcome } from './generator.ts';
import { type HealthChecks, healthPath } from './health-checks.ts';

const { gateway, others, ms }: HealthChecks = workerData;
const request = `GET ${healthPath} HTTP/1.1\r\nhost: localhost\r\n\r\n`;

async function check(target: HealthChecks['gateway'], perSecond: number): Promise<Outcome[]> {
  using generator = new Generator({ ...target, keepsConnections: false }, () => request);
  return await generator.openLoop(perSecond, ms);
}

const outcomes = await Promise.all([check(gateway, 10), ...others.map((port) => check({ port, hasTls: false }, 1))]);
parentPort?.postMessage(outcomes.flat());
