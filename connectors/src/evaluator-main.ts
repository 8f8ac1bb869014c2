/**
 * The process in which connectors evaluate JSONata, one message at a time. It ends with its parent, or when it exceeds
 * a limit.
 */
import { once } from 'node:events';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import { forbidGeneratedCode } from '@grapevine/shared/process/generated-code.js';
import { type Evaluation, limitSignals } from './expressions/evaluation.ts';
import { Watched, watch } from './expressions/watchdog.ts';

forbidGeneratedCode(process);

if (isMainThread) {
  const watched = new Watched();
  const watchdog = new Worker(import.meta.filename, { workerData: watched.cells });
  const [{ evaluate }] = await Promise.all([import('./expressions/evaluate.ts'), once(watchdog, 'message')]);
  watchdog.unref();
  process.send?.('ready');
  process.on('message', async (evaluation: Evaluation) => {
    watched.begin(evaluation.expressions.timeoutMs);
    const verdict = await evaluate(evaluation);
    if (watched.finish()) process.send?.(verdict);
  });
} else {
  parentPort?.postMessage('watching');
  const cpuMs = (): number => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  };
  process.kill(process.pid, limitSignals[watch(workerData, { cpuMs, residentBytes: process.memoryUsage.rss })]);
}
