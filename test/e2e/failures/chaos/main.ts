/**
 * A long run: `node test/e2e/failures/chaos/main.ts --seconds 60 --seed 7`. Ends with status 1 when a message was lost,
 * duplicated or corrupted. The same seed causes the same faults in the same order.
 */
import process from 'node:process';
import { parseArgs } from 'node:util';
import { runChaos } from './run-chaos.ts';

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '60' },
    seed: { type: 'string', default: `${Date.now() % 1_000_000}` },
  },
});
const seconds = Number(values.seconds);
const seed = Number(values.seed);

try {
  await runChaos({ seed, seconds, print: (line) => console.log(line) });
} catch (error) {
  console.error(error);
  console.error(`To repeat the same faults: node test/e2e/failures/chaos/main.ts --seconds ${seconds} --seed ${seed}`);
  process.exitCode = 1;
}
