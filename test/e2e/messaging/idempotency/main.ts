/** Repeatedly publishes with one idempotency key at two nodes at the same moment: `--pairs 300`. */
import { parseArgs } from 'node:util';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { KeyedCluster } from './pairs.ts';

const { values } = parseArgs({ options: { pairs: { type: 'string', default: '300' } } });

await using directory = await temporaryFolder();
await using cluster = await KeyedCluster.start(directory.path);
console.log('all nodes', await cluster.run(Number(values.pairs)));
console.log('one node stopped', await cluster.run(Number(values.pairs), true));
