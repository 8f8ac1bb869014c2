/** Sends random requests to a BFF with real nodes in memory. `--runs 10000 --seed 7` sends 10,000 to each operation. */
import { parseArgs } from 'node:util';
import { startMobile } from '../../../bff-mobile/src/mobile.fixture.ts';
import { fuzzRest, patienceMs } from './fuzz-rest.ts';

const { values } = parseArgs({
  options: { runs: { type: 'string', default: '1000' }, seed: { type: 'string', default: String(Date.now()) } },
});
const runs = Number(values.runs);
const seed = Number(values.seed);
const mobile = await startMobile(3, patienceMs);
try {
  console.log(`seed ${seed}, ${runs} requests to each operation`);
  await fuzzRest(mobile, { seed, runs });
  console.log('nothing found');
} finally {
  await mobile.stop();
}
