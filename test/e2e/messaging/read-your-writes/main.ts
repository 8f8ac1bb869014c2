/** Repeatedly publishes at one node and reads at another: `--pairs 10000`. */
import { parseArgs } from 'node:util';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { readYourWrites } from './pairs.ts';

const { values } = parseArgs({ options: { pairs: { type: 'string', default: '10000' } } });

await using directory = await temporaryFolder();
console.log(JSON.stringify(await readYourWrites(directory.path, Number(values.pairs)), null, 2));
