/** Sends random GraphQL documents to a BFF with real nodes in memory: `--runs 100000 --seed 7`. */
import { parseArgs } from 'node:util';
import { startWeb } from '../../../bff-web/src/web.fixture.ts';
import { fuzzGraphQL, nodeTimeoutMs } from './fuzz-graphql.ts';

const { values } = parseArgs({
  options: { runs: { type: 'string', default: '10000' }, seed: { type: 'string', default: String(Date.now()) } },
});
const runs = Number(values.runs);
const seed = Number(values.seed);
const web = await startWeb(3, { requestTimeoutMs: nodeTimeoutMs });
try {
  console.log(`seed ${seed}, ${runs} valid documents and as many broken ones`);
  await fuzzGraphQL(web, { seed, runs });
  console.log('nothing found');
} finally {
  await web.stop();
}
