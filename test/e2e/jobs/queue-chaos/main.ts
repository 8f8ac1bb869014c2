/**
 * `node test/e2e/jobs/queue-chaos/main.ts --jobs 100000 --seed 7`: work queues under faults. Ends with status 1 when a
 * job was not done, or ran again after it was settled. The seed determines the faults; their exact timing depends on
 * the machine.
 */
import process from 'node:process';
import { parseArgs } from 'node:util';
import { runQueueChaos } from './run-queue-chaos.ts';

const { values } = parseArgs({
  options: {
    jobs: { type: 'string', default: '100000' },
    seconds: { type: 'string', default: '600' },
    seed: { type: 'string', default: `${Date.now() % 1_000_000}` },
  },
});
const seed = Number(values.seed);

try {
  console.log(`seed ${seed}, ${values.jobs} jobs`);
  const print = (line: string): void => console.log(line);
  await runQueueChaos({ seed, jobs: Number(values.jobs), seconds: Number(values.seconds), print });
} catch (error) {
  console.error(error);
  console.error(
    `To repeat the same faults: node test/e2e/jobs/queue-chaos/main.ts --jobs ${values.jobs} --seed ${seed}`,
  );
  process.exitCode = 1;
}
