import { covers } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { hlcMs, maxForwardMs } from '@grapevine/shared/log/hlc.ts';
import { BrokenPromise } from '../queue-checker.ts';
import { calm, disturb } from '../queue-faults.ts';
import type { QueueNode } from '../queue-node.ts';
import { QueueWorld } from '../queue-world.ts';
import { ConditionChecker, keys, type Profile, topic } from './condition-checker.ts';
import { ConditionClients } from './condition-clients.ts';
import { delayPlans, jumpOften, strikeWriters } from './condition-faults.ts';

export interface ConditionRun {
  readonly checker: ConditionChecker;
  /** What the run broke, or any other error. */
  readonly error: unknown;
}

const faultsMs = 30_000;
/** Some faults have a second step, such as a partition after a restart. It can follow this long after the first. */
const secondStepMs = 8_000;
/** An owner may have to wait for the time of a clock that was two minutes ahead. */
const calmMs = 150_000;
/** Enough for the last plans, and for their erasure. */
const quietMs = 6_000;
const checkMs = 250;
const profiles: readonly Profile[] = ['history', 'retention', 'erasure', 'plain', 'retention'];

/**
 * Runs conditional publishes under faults, ends the faults, and checks every node. Clocks differ by up to 20 s. With
 * every third seed, that of one member is far wrong. With two of seven, the faults of work queues come on top. With
 * every eleventh, plans are late.
 */
export function runConditions(seed: number): ConditionRun {
  const voters = seed % 4 < 2 ? 3 : 5;
  const world = new QueueWorld(seed, voters, voters);
  const { nodes, random } = world;
  const profile = profiles[seed % profiles.length] ?? 'history';
  const checker = new ConditionChecker(profile);
  const clients = new ConditionClients(world, checker, profile);
  world.onAppend.add((write) => checker.appending(write));
  world.onEntry.add((_, message) => checker.appended(message));
  const runFor = (ms: number): void => {
    for (const untilMs = world.nowMs() + ms; world.nowMs() < untilMs;) {
      world.runUntil(world.nowMs() + checkMs);
      for (const node of nodes) checker.requireOrder(node);
      checker.requireSuccessors(nodes);
      if (profile === 'retention') retain(world, checker);
      if (profile === 'erasure' && !world.isCalm && random.below(4) === 0) eraseNewest(world, checker);
    }
  };
  try {
    for (const node of nodes) {
      node.wallOffsetMs = random.below(20_000) - 10_000;
      node.start();
    }
    for (let client = 0; client < 4; client++) clients.run();
    strikeWriters(world);
    if (seed % 7 < 2) disturb(world);
    if (seed % 11 === 0) delayPlans(world);
    const wrong = nodes[random.below(nodes.length)];
    if (seed % 3 === 0 && wrong !== undefined) jumpOften(world, wrong);
    runFor(faultsMs);
    calm(world);
    runFor(secondStepMs);
    calm(world);
    const open = () => [...checker.calls.values()].filter(({ outcome }) => outcome === undefined);
    const isDone = () => open().length === 0 && nodes.every((node) => !node.isWriting && !hasOpenPlan(node));
    while (!isDone() && world.nowMs() < faultsMs + calmMs) runFor(checkMs);
    if (!isDone()) throw new BrokenPromise('C7', `${open().length} calls were open ${calmMs} ms after the faults`);
    runFor(quietMs);
    for (const node of nodes) checker.requireEnd(node);
  } catch (error) {
    return { checker, error };
  }
  return { checker, error: undefined };
}

/** A plan from a clock that was ahead is open too: the next owner has to wait for its time before it writes one. */
function hasOpenPlan(node: QueueNode): boolean {
  const latest = node.disk.plans(new Map()).filter((plan) => node.queues?.known.plans.of(plan.slot)?.hlc === plan.hlc);
  return latest.some(({ messages, hlc }) => messages.length > 0 || hlcMs(hlc) > node.now().wallMs + maxForwardMs);
}

/** Each node erases the messages that it sees replaced. Ended keys go once every member has everything. */
function retain({ nodes, random }: QueueWorld, checker: ConditionChecker): void {
  const isLevel = nodes.every((a) => !a.isWriting && nodes.every((b) => covers(a.disk.vector(), b.disk.vector())));
  const mayPrune =
    isLevel && nodes.every(({ disk }) => disk.plans(new Map()).every(({ messages }) => messages.length === 0));
  for (const key of keys) {
    const chain = checker.winners.get(key) ?? [];
    const isPruned = mayPrune && chain.at(-1)?.endsKey === true && chain.every(({ outcome }) => outcome !== undefined);
    for (const { disk } of nodes.filter(() => isPruned || random.below(2) === 0)) {
      // Messages are kept for longer than their clients retry.
      const due = disk.history(topic, key).slice(0, isPruned ? undefined : -1);
      const names = due.filter((one) => checker.callOf(one)?.outcome).map(({ entry }) => entry.idempotencyKey);
      for (const { entry } of disk.entries()) if (names.includes(entry.idempotencyKey)) disk.eraseAt(entry);
    }
  }
}

/** The nodes learn of an erasure at different times. */
function eraseNewest(world: QueueWorld, checker: ConditionChecker): void {
  const { nodes, random } = world;
  const newest = checker.winners.get(keys[random.below(keys.length)] ?? '')?.at(-1);
  if (newest?.outcome !== 'stored') return;
  newest.isErased = true;
  for (const node of nodes) world.schedule(random.float() * 2_000, () => node.erasures.add(newest.idempotencyKey));
}
