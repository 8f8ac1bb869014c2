import { cutOff } from './disturb.ts';
import type { Fault } from './fault.ts';

/** Unlike a freeze, this also stops the monotonic clock. */
export const suspension: Fault = {
  isReported: true,
  async occur({ world: { time }, node: { name, process }, last }) {
    const startedMs = time.nowMs;
    process?.freeze();
    await last(`${name} is suspended`);
    if (process !== undefined) process.suspendedMs += time.nowMs - startedMs;
    process?.thaw();
  },
  // Two overlapping ones would make the clock go back.
  isForSuspect: true,
};

/** The others see the wrong clock, or its node is cut off, or the one follows the other. */
export const wrongClock: Fault = {
  fits: ({ nodes }) => nodes >= 3,
  isForSuspect: true,
  isReported: true,
  async occur(occurrence) {
    const { world, node, last, isAlone } = occurrence;
    using _harm = world.excuses.begin('wrong clock');
    const setClock = (): string => {
      const seconds = world.pick([-86_400, -120, 1_800, 1_800, 400 * 86_400]);
      node.clockAheadMs = seconds * 1_000;
      return `the clock of ${node.name} is ahead by ${seconds} s`;
    };
    const isSeen = world.random.float() < 0.5;
    if (isSeen) {
      if (isAlone) node.contradictedSinceMs = world.time.nowMs;
      await last(setClock());
      node.contradictedSinceMs = Number.POSITIVE_INFINITY;
    }
    if (!isSeen || world.random.float() < 0.5) {
      await cutOff(occurrence, `${setClock()}, and it is cut off`);
    }
    node.clockAheadMs = 0;
  },
};
