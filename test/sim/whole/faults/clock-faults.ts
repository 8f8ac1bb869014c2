/** All clocks of a host stop, step or change their rate, for its node and for the BFF on it. */
import { maxForwardMs } from '@grapevine/shared/log/hlc.ts';
import { trueWallMs } from '../../node-clock.ts';
import { clocksOf } from '../machine/host-clocks.ts';
import type { Disturbance } from '../machine/links.ts';
import { expectRefusal } from '../model/wrong-clock.ts';
import { cutOff } from './disturb.ts';
import type { Fault, Occurrence } from './fault.ts';
import { lastingAtLeast } from './waiting.ts';

/** Every node notices a difference of more milliseconds: 30 s, and what rounded times hide. */
const noticedMs = 32_000;
/** After a pause, a node hears from the others within this many milliseconds. */
const hearingMs = 1_000;
/** More than a clock gains by drifting, in milliseconds. */
const longestWaitMs = 2_400_000;

/** Only the monotonic clocks miss this time. */
export const suspension: Fault = {
  isForSuspect: true,
  isForSoleVoter: true,
  isReported: true,
  async occur(occurrence) {
    const { world, node } = occurrence;
    const clocks = clocksOf(node, world.time);
    // The simulated BFF still signs calls while its clock stands still.
    using _harm = world.excuses.begin('wrong clock');
    clocks.suspendedMs += await standStill(occurrence, `${node.name} is suspended`);
    setClock(occurrence, 0);
    clocks.setRate(1);
  },
};

/** A hypervisor pauses the host. No clock counts that time, so the wall clock is behind until it is corrected. */
export const pausedHost: Fault = { ...clockFault(pause), alwaysWith: 'seats', weight: 2 };

async function pause(occurrence: Occurrence): Promise<void> {
  const { world, node } = occurrence;
  const lasting = lastingAtLeast(world.pick([0, 1.25 * noticedMs]), occurrence);
  const pausedMs = await standStill(lasting, `${node.name} is paused with its clocks`);
  clocksOf(node, world.time).setRate(1);
  const unnoticed = world.excuses.begin(pausedMs > noticedMs ? 'unnoticed clock' : 'inexact clock');
  world.time.after(hearingMs, () => unnoticed[Symbol.dispose]());
  await stayWrong(occurrence, -pausedMs);
}

/** The others see the step, or its node is cut off, or the one follows the other. */
export const wrongClock: Fault = { ...clockFault(stepFar), isReported: true, alwaysWith: 'reminders', weight: 2 };

async function stepFar(occurrence: Occurrence): Promise<void> {
  const { world, node, isAlone } = occurrence;
  const isSeen = world.random.float() < 0.7;
  const isCutOff = !isSeen || world.random.float() < 0.3;
  // The run has to outlast the dates of a sole voter that nobody contradicts.
  const isFollowed = isSoleVoter(occurrence) && (isCutOff || !isAlone || world.nodes.length === 1);
  const aheadSeconds = isFollowed ? [45, 120] : [45, 1_800, 1_800, 400 * 86_400];
  const step = (): number => {
    const aheadMs = 1_000 * world.pick([-86_400, -120, -45, ...aheadSeconds]);
    setClock(occurrence, aheadMs);
    return aheadMs;
  };
  if (isSeen) await stayWrong(occurrence, step());
  if (!isCutOff) return;
  using _harm = world.excuses.begin('unnoticed clock');
  await cutOff(occurrence, `the clock of ${node.name} is ahead by ${step() / 1_000} s, and it is cut off`);
}

export const inexactClock: Fault = clockFault(async (occurrence) => {
  const aheadMs = 1_000 * occurrence.world.pick([-30, -20, -2, 2, 20, 30]);
  setClock(occurrence, aheadMs);
  await stayWrong(occurrence, aheadMs);
});

export const driftingClock: Fault = clockFault(async (occurrence) => {
  const { world, node, last } = occurrence;
  const clocks = clocksOf(node, world.time);
  const rate = world.pick([0.1, 0.5, 0.95, 1.05, 2, 4]);
  // If two clocks drift apart, the node that refuses is "the one that is no voter".
  using _harm = world.excuses.begin(isSoleVoter(occurrence) ? 'unnoticed clock' : 'inexact clock');
  clocks.setRate(rate);
  await last(`the clocks of ${node.name} run at ${rate} times their rate`);
  clocks.setRate(1);
});

/** Returns a fault that ends with the correction of the clock. */
function clockFault(occur: Fault['occur']): Fault {
  return {
    isForSuspect: true,
    isForSoleVoter: true,
    async occur(occurrence) {
      const { world, isAlone } = occurrence;
      using _harm = world.excuses.begin('wrong clock');
      // Another fault can take away the nodes that would contradict the clock.
      using _unnoticed = isAlone && world.nodes.length > 1 ? undefined : world.excuses.begin('unnoticed clock');
      // `status` compares the clocks of nodes, so it cannot name the only one.
      const unreported = { ...occurrence, last: (what: string) => occurrence.last(what, false) };
      await occur(world.nodes.length === 1 ? unreported : occurrence);
      setClock(occurrence, 0);
      if (isSoleVoter(occurrence)) await outlastDates(occurrence);
    },
  };
}

function isSoleVoter({ node }: Occurrence): boolean {
  return String(node.config.node.queues.voters) === node.name;
}

/** While the only voter dates its entries over a minute ahead, "conditional publishes can fail". */
async function outlastDates({ world, node }: Occurrence): Promise<void> {
  const aheadMs = (node.running?.node.replica.lastTimestampMs ?? 0) - trueWallMs(world.time.nowMs);
  await world.time.sleep(Math.max(0, Math.min(aheadMs - maxForwardMs, longestWaitMs)));
}

/** Stops the host, and returns for how long. A hypervisor may keep the datagrams of that time, or drop them. */
async function standStill({ world, node, last }: Occurrence, what: string): Promise<number> {
  const { time, links, random } = world;
  const startedMs = time.nowMs;
  const drop: Disturbance = (_from, to, protocol) =>
    to === node.name && protocol === 'udp' ? Number.POSITIVE_INFINITY : 0;
  if (random.float() < 0.5) links.disturbances.add(drop);
  clocksOf(node, time).setRate(0);
  await last(what);
  links.disturbances.delete(drop);
  return time.nowMs - startedMs;
}

async function stayWrong({ world, node, last, isAlone }: Occurrence, aheadMs: number): Promise<void> {
  const isNoticed = Math.abs(aheadMs) > noticedMs;
  using _harm = isNoticed ? undefined : world.excuses.begin('inexact clock');
  if (isNoticed && isAlone && world.nodes.length > 1) node.contradictedSinceMs = world.time.nowMs;
  const cancelCheck = world.time.after(hearingMs, () => void expectRefusal(world));
  await last(`the clock of ${node.name} is ahead by ${Math.round(aheadMs / 1_000)} s`);
  cancelCheck();
  node.contradictedSinceMs = Number.POSITIVE_INFINITY;
}

function setClock({ world, node }: Occurrence, aheadMs: number): void {
  node.clockAheadMs = aheadMs - Math.round(clocksOf(node, world.time).gainedMs);
}
