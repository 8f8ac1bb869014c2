/** `unshare --map-root-user --mount node test/e2e/operations/pruning/main.ts --times 20`: see `outlastSmallDisks`. */
import { parseArgs } from 'node:util';
import { outlastSmallDisks } from './small-disks.ts';

const { values } = parseArgs({ options: { times: { type: 'string', default: '20' } } });
await outlastSmallDisks(Number(values.times), console.log);
