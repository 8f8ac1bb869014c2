/**
 * Settings of Node for `up --single`, where one process has the memory of a whole cluster. Plain JavaScript, as the
 * package contains it.
 */
import process from 'node:process';
import { restartNode } from '../shared/src/process/restart-node.js';

/**
 * In MiB. From 4 to 16, each doubling saves a busy process 8 % of its CPU time. With 16, it takes 17 MB more than
 * with 8.
 */
const semiSpace = '--max-semi-space-size=8';
/** Collects garbage when the heap has grown by this much. Otherwise it may double or triple first. */
const growth = '--heap-growing-percent=40';
/** Saves the nodes CPU time. `cluster-node/src/main.ts` has the reason. */
const noPretenuring = '--no-allocation-site-pretenuring';

/**
 * Replaces the process by a new one with the same command and these settings. Some are read only at the start, and a
 * later change of any makes V8 reject the compile cache that Node has chosen by then.
 */
export function saveMemory() {
  if (process.execArgv.includes(semiSpace)) return;
  // Every thread of the C library would otherwise keep its own free memory, 25 MB in total.
  process.env.MALLOC_ARENA_MAX = '1';
  restartNode(process, [semiSpace, growth, noPretenuring]);
}
