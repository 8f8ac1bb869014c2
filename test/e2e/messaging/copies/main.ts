/**
 * `node test/e2e/messaging/copies/main.ts --faults 200`: kills and stalls the node that takes the publishes. Ends with
 * status 1 if an erased text returns, a cancelled job runs, or a job runs under two ids or not at all. `--checkout`
 * takes the servers from another directory.
 */
import { parseArgs } from 'node:util';
import { runCopies } from './run-copies.ts';

const { values } = parseArgs({ options: { faults: { type: 'string', default: '200' }, checkout: { type: 'string' } } });
await runCopies({ ...values, faults: Number(values.faults), print: (line) => console.log(line) });
