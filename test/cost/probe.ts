/**
 * Loaded into every process of a cluster with `--import`. It responds to each byte on its socket with a line that has
 * the counts since the process started. The product is not changed for this.
 */
import { subscribe } from 'node:diagnostics_channel';
import { rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { GCProfiler, getHeapStatistics, promiseHooks, setFlagsFromString } from 'node:v8';
import { isMainThread } from 'node:worker_threads';

const collections = new GCProfiler();
let freedBytes = 0;

/** V8's own total grows by about 170 KB whenever it is read, which is more than many requests allocate. */
function allocatedBytes(): number {
  for (const { beforeGC, afterGC } of collections.stop().statistics) {
    freedBytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
  }
  collections.start();
  return freedBytes + getHeapStatistics().used_heap_size;
}

const directory = process.env['COST_PROBE_FOLDER'];
if (isMainThread && directory !== undefined) {
  // Optimized code allocates less, and the moment at which it is ready depends on the machine.
  setFlagsFromString('--no-turbofan');
  setFlagsFromString('--no-maglev');
  collections.start();
  let promises = 0;
  let requests = 0;
  promiseHooks.onInit(() => void promises++);
  subscribe('http.server.request.start', () => void requests++);
  const line = (): string => `${allocatedBytes()} ${promises} ${requests}\n`;
  const path = join(directory, `${process.pid}.sock`);
  // A process that has replaced itself has the same id, and its first socket remains.
  rmSync(path, { force: true });
  createServer((socket) => socket.unref().on('data', () => socket.write(line())))
    .listen(path)
    .unref();
}
