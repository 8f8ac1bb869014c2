import { join } from 'node:path';
import { releasedCheckout } from '../fixtures/released-checkout.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import type { Benchmark, Figure } from './harness.ts';
import { growthWithHistory } from './steady/history.ts';
import { leftAfterArchiving, leftAfterExpiry } from './steady/remains.ts';
import type { Setting } from './steady/running-cluster.ts';

const limit = (what: string, unit: string, must: number): Figure => ({
  what,
  unit,
  better: 'lower',
  targets: [{ must }],
});
const growth = (what: string): Figure => limit(`${what}, with ten times the history`, '×', 1.3);

/** Whether the disk and the work of a node follow what it retains, or everything that was ever written. */
export const steady: Benchmark = {
  name: 'steady',
  title: 'default cluster, unbatched messages of the library',
  figures: [
    limit('left of an expired message of 256 B', 'B', 400),
    limit('left of an expired message of 1,500 B', 'B', 400),
    limit('left of an archived message of 1,500 B', 'B', 700),
    limit('left of a message, job or erasure of the history', 'B', 16),
    limit('requests of a first /sync after the history', 'requests', 1),
    growth('database'),
    growth('private memory after a start'),
    growth('CPU time when idle'),
    growth('CPU time of joining'),
    growth('CPU time of fsck'),
  ],
  // Bytes are the same in every round.
  rounds: 1,
  prepare: async (quick) => {
    const directory = await temporaryFolder();
    // Whole blocks of the packer and of the archive.
    const [messages, operations] = quick ? [2_048, 300] : [8_192, 10_000];
    const parts = [
      async (setting: Setting) => [await leftAfterExpiry(setting, messages, 256)],
      async (setting: Setting) => [await leftAfterExpiry(setting, messages, 1_500)],
      async (setting: Setting) => [await leftAfterArchiving(setting, messages, 1_500)],
      (setting: Setting) => growthWithHistory(setting, operations),
    ];
    const contender = (name: string, checkout?: string) => ({
      name,
      run: async (part: number) =>
        (await parts[part]?.({ dataDir: join(directory.path, `${name}-${part}`), checkout })) ?? [],
    });
    return {
      parts: parts.length,
      contenders: [contender('grapevine'), contender('release 0.3.0', releasedCheckout('0.3.0'))],
      close: async () => await directory[Symbol.asyncDispose](),
    };
  },
};
