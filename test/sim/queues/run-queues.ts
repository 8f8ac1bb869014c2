import type { Priority } from '@grapevine/cluster-node/queues/core/message.ts';
import { userKey } from '@grapevine/shared/contracts/messages/user-key.ts';
import { cancelOften } from './cancel-jobs.ts';
import { ChangeChecker } from './change-checker.ts';
import { BrokenPromise } from './queue-checker.ts';
import { calm, disturb } from './queue-faults.ts';
import { changeOften, loseOwnersOften, redefinedGroup, replayedGroup } from './queue-operator.ts';
import type { SimGroup } from './queue-workers.ts';
import { QueueWorld } from './queue-world.ts';
import { eraseOften, loseOwnersAtResult, readOften } from './result-readers.ts';

export interface QueueRun {
  readonly world: QueueWorld;
  /** What the run broke, or any other error. */
  readonly error: unknown;
}

const faultsMs = 10_000;
/** Many times what any correct run needs. */
const calmMs = 30_000;
const checkMs = 250;

const plainGroups: readonly SimGroup[] = [
  { name: 'mails', topics: ['mails'], isOrdered: false },
  { name: 'billing', topics: ['orders', 'refunds'], isOrdered: true },
];
const sharedGroups = plainGroups.map((group) => ({ ...group, isOrderedAcrossAuthors: group.isOrdered || undefined }));
const filteredGroups = plainGroups.map((group) => ({ ...group, filter: { author: 'ada' } }));
/** A little less than is published, with a period that outlasts a change of the owner. */
const limitedGroups = plainGroups.map((group) => ({
  ...group,
  rateLimit: { jobs: 15 * group.topics.length, perMs: 1_500 },
}));
const usualTopics = ['mails', 'orders', 'refunds', 'news'];

/**
 * Runs queues under faults, ends the faults, and checks that everything is settled. With every fourth seed, an operator
 * changes further groups. With two of five seeds, the groups have a filter, with one a rate limit, and with one an
 * order across authors. With one of four, jobs are cancelled. `prepare` can plan more for the run.
 */
export function runQueues(seed: number, prepare?: (world: QueueWorld) => void): QueueRun {
  const voters = seed % 3 === 0 ? 5 : 3;
  const world = new QueueWorld(seed, voters + (seed % 2), voters);
  const groups = [plainGroups, sharedGroups, limitedGroups][seed % 5] ?? filteredGroups;
  const losesResults = seed % 16 === 10;
  prepare?.(world);
  try {
    for (const node of world.nodes) node.start();
    for (const group of groups) {
      const start = (): void => {
        for (let worker = 0; worker < 3; worker++) world.workers.work(group);
        if (seed % 4 === 3) cancelOften(world, group);
      };
      if (group.isOrdered || group.filter !== undefined || group.rateLimit !== undefined)
        world.workers.define(group, start);
      else start();
      readOften(world, group);
      // The order of keys would depend on which nodes know of an erasure.
      if (!group.isOrdered) eraseOften(world, group);
      if (!group.isOrdered && losesResults) loseOwnersAtResult(world, group);
    }
    const hasOperator = seed % 4 === 0;
    if (hasOperator) for (const group of [replayedGroup, redefinedGroup]) operate(world, group);
    publishOften(
      world,
      hasOperator ? [...usualTopics, replayedGroup.name, redefinedGroup.name] : usualTopics,
      groups === sharedGroups,
      0,
    );
    // Among all other faults, few changes or results would find an owner.
    if (seed % 8 !== 4 && !losesResults) disturb(world);
    world.runUntil(faultsMs);
    calm(world);
    waitUntilSettled(world, groups);
    for (const group of groups) {
      world.checker.requireAgreement(group.name);
      world.checker.requireDelivery(group);
      world.results.requireResults(group);
    }
  } catch (error) {
    return { world, error };
  }
  return { world, error: undefined };
}

function operate(world: QueueWorld, group: SimGroup): void {
  const checker = new ChangeChecker(group.name, () => world.nowMs());
  world.changeCheckers.set(group.name, checker);
  world.onRecord.add((node, record) => checker.wrote(node, record));
  for (let worker = 0; worker < 2; worker++) world.workers.work(group);
  changeOften(world, group);
  loseOwnersOften(world, group);
}

function waitUntilSettled(world: QueueWorld, groups: readonly SimGroup[]): void {
  for (let atMs = faultsMs; atMs < faultsMs + calmMs; atMs += checkMs) {
    world.runUntil(atMs);
    if (groups.every(({ name, topics }) => world.checker.unsettled(name, topics) === 0)) return;
  }
  const left = groups.map(({ name, topics }) => `${world.checker.unsettled(name, topics)} of ${name}`);
  throw new BrokenPromise('Q1', `${left.join(' and ')} were left ${calmMs} ms after the faults`);
}

function publishOften(world: QueueWorld, topics: readonly string[], hasEndUsers: boolean, id: number): void {
  const { random } = world;
  world.schedule(random.float() * 40, () => {
    if (world.isCalm) return;
    const node = anyOf(world.nodes, random.below(world.nodes.length));
    if (node.queues !== undefined) {
      const topic = anyOf(topics, random.below(topics.length));
      const written = random.below(3) === 0 ? undefined : `key-${random.below(4)}`;
      const priority = random.below(3) as Priority;
      const author = id % 4 === 0 ? 'bob' : 'ada';
      const key = written !== undefined && hasEndUsers && id % 5 !== 0 ? userKey(author, written) : written;
      node.publish(
        { id, topic, key, author, priority, keepsResult: id % 3 !== 0 },
        random.below(6) === 0 ? random.below(3_000) : 0,
      );
    }
    publishOften(world, topics, hasEndUsers, id + 1);
  });
}

function anyOf<Item>(items: readonly Item[], index: number): Item {
  const item = items[index];
  if (item === undefined) throw new RangeError(`There is no item ${index}.`);
  return item;
}
