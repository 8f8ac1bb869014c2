import type { Mutant, WholeCatch } from './mutant.ts';

function mutant(name: string, needs: WholeCatch['needs'], file: string, find: string, replace: string): Mutant {
  const patches = [{ file: `cluster-node/src/${file}`, find, replace }];
  return { name, patches, caughtBy: { simulation: 'whole', needs } };
}

/** Ways to rely on a clock. The generated faults of clocks have to find them. */
export const clockMutants: readonly Mutant[] = [
  mutant(
    'lets only its clock stop an owner that was replaced',
    [['pausedHost'], ['seats']],
    'queues/core/ownership/confirmations.ts',
    '!this.#isEndorsed(pending)',
    'false',
  ),
  mutant(
    'starts delayed jobs by a clock that has just stepped',
    [['wrongClock'], ['reminders']],
    'queues/driver/queue-driver.ts',
    'this.#reviewClock(now);',
    '',
  ),
  mutant(
    'notices a pause only at its next status poll',
    [['pausedHost']],
    'start/create-node.ts',
    'if (!insecure) listenForTimes',
    'if (false) listenForTimes',
  ),
  mutant(
    'marks its hash-only entries as unverified when the clock of its only peer goes back',
    [['wrongClock', 'pausedHost']],
    'reconciliation/members/early-expiry.ts',
    'const goesBack =',
    `if (nowMs < this.#latestMs - maxDifferenceMs) {
      this.#latestMs = nowMs;
      await store.maintain(markAllUnverified);
    }
    const goesBack =`,
  ),
];
