/**
 * `node test/e2e/jobs/job-results/main.ts --callers 10000 --seed 7`: callers of `result()` while workers, nodes and
 * bff-web are killed. Ends with status 1 when one gets a wrong result or none. The seed determines the faults; their
 * exact timing depends on the machine.
 */
import process from 'node:process';
import { parseArgs } from 'node:util';
import { runCallers } from './run-callers.ts';

const { values } = parseArgs({
  options: {
    callers: { type: 'string', default: '10000' },
    faults: { type: 'string', default: '10' },
    seed: { type: 'string', default: `${Date.now() % 1_000_000}` },
  },
});
const [callers, faults, seed] = [Number(values.callers), Number(values.faults), Number(values.seed)];

try {
  console.log(`seed ${seed}, ${callers} callers, ${faults} faults`);
  await runCallers({ seed, callers, faults, print: (line) => console.log(line) });
} catch (error) {
  console.error(error);
  process.exitCode = 1;
}
