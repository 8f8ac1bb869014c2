/**
 * A worker without a gateway. It answers a purge with its `maxBodyBytes`. Before it starts or prepares a configuration,
 * it sends `start` or `prepare`, and waits for the same message. It also reports an `abort`, and writes any
 * `output` that it is sent.
 */
import type { GatewayStatus } from '../admin/admin.ts';
import { Primary } from './worker.ts';

/** Tells the test where this worker is, and waits until it may continue. */
function reach(point: string): Promise<void> {
  return new Promise((resolve) => {
    process.on('message', (message) => message === point && resolve());
    process.send?.(point);
  });
}

process.on('message', ({ output }: { output?: string }) => output && process.stdout.write(output));

const primary = new Primary();
let { maxBodyBytes } = (await primary.config()).gateway;
await reach('start');
primary.serve({
  status: () => ({}) as GatewayStatus,
  metrics: async () => [],
  purge: async () => maxBodyBytes,
  prepare: async ({ gateway }) => {
    await reach('prepare');
    if (process.env['FAILS_TO_PREPARE'] !== undefined) throw new Error('cannot prepare');
    const commit = (): void => {
      ({ maxBodyBytes } = gateway);
    };
    return { commit, abort: () => void reach('abort') };
  },
  receive: () => {},
});
process.send?.({ type: 'ready' });
