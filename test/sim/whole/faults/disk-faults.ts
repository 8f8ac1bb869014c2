import { Disk } from '../machine/disk.ts';
import type { Disturbance } from '../machine/links.ts';
import { cutOff } from './disturb.ts';
import type { Fault } from './fault.ts';
import { repair } from './operator.ts';
import { becomes, haveCopied, mostlyLasting } from './waiting.ts';

const mebibyte = 1024 * 1024;

/** Another program fills the disk: into its reserve of 16 MiB, or completely. */
export const fullDisk: Fault = {
  isReported: true,
  async occur({ world, node: { name, disk }, last }) {
    const leftMebibytes = world.pick([15, 7, 3, 0]);
    const taken = Math.max(0, disk.space.freeBytes - leftMebibytes * mebibyte);
    disk.otherBytes += taken;
    await last(`the disk of ${name} has ${leftMebibytes} MiB left`);
    disk.otherBytes -= taken;
  },
};

export const slowDisk: Fault = {
  async occur(occurrence) {
    const { world, node, last } = mostlyLasting(occurrence);
    const { name, disk } = node;
    disk.flushMs = world.pick([100, 1_000, 3_000, 8_000]);
    await last(`the disk of ${name} takes ${disk.flushMs} ms for a flush`);
    disk.flushMs = 1;
  },
};

export const emptyDisk: Fault = {
  fits: ({ nodes }) => nodes >= 2,
  isForSuspect: true,
  async occur({ world, node, last }) {
    using _harm = world.excuses.begin('lost disk');
    node.kill();
    node.disk = new Disk(world.random);
    await last(`${node.name} is killed, and gets an empty disk`);
    node.start();
  },
};

/** A voter, even the only one, starts with an empty directory at a moment when the others have all that it has. */
export const replacement: Fault = {
  fits: ({ nodes }) => nodes >= 2,
  isAlone: true,
  async occur({ world }) {
    const { nodes, random, story, excuses } = world;
    const node = world.pick(nodes.filter(({ name, config }) => config.node.queues.voters.includes(name)));
    const sizesOf = () => node.running?.node.replica.flushed.vector;
    // The suspect may then lack messages, although its logs are complete.
    if (excuses.had('corrupted message')) return;
    if (!(await becomes(world, () => haveCopied(nodes, sizesOf())))) return;
    story.note('fault', `${node.name} is replaced by a node with an empty disk`);
    using _affliction = world.health.afflict([node.name]);
    const sizes = new Map(sizesOf());
    node.kill();
    node.disk = Object.assign(new Disk(random), { flushMs: world.pick([1, 300]) });
    node.start();
    // It copies as if there were a thousand times more, often for longer than a takeover takes.
    const narrow: Disturbance = (from, to, _protocol, bytes) =>
      to === node.name && from !== 'operator' && bytes > 1_000 ? 15_000 : 0;
    world.links.disturbances.add(narrow);
    for (let i = world.random.below(8); i > 0; i--) await world.stir().then(() => world.time.sleep(2_000));
    world.links.disturbances.delete(narrow);
    story.expect(await becomes(world, () => haveCopied([node], sizes)), 'a new node catches up', node.name);
    node.disk.flushMs = 1;
  },
};

export const oldBackup: Fault = {
  fits: ({ nodes }) => nodes >= 2,
  isForSuspect: true,
  async occur({ world, node, last }) {
    const backup = node.disk.copy();
    await last(`a backup of ${node.name} ages`);
    using _harm = world.excuses.begin('lost disk');
    world.story.note('fault', `${node.name} is restored from that backup`);
    node.kill();
    node.disk = backup;
    node.start();
  },
};

/** A node returns to a snapshot while it is cut off, and forks its log. The operator keeps the others' history. */
export const fork: Fault = {
  fits: ({ nodes }) => nodes >= 2,
  onlyWith: ['messages', 'history', 'revocations', 'presence'],
  isForSuspect: true,
  isAlone: true,
  async occur(occurrence) {
    const { world, node, last } = occurrence;
    const snapshot = Object.assign(node.disk.copy(), { identity: node.disk.identity });
    await last(`a snapshot of ${node.name} ages`);
    using _harm = world.excuses.begin('fork');
    node.kill();
    node.disk = snapshot;
    node.start();
    await cutOff(occurrence, `${node.name} runs from that snapshot, and is cut off`);
    await world.time.sleep(20_000);
    const adopt = () => repair(world, node, world.nodes.find((other) => other !== node)?.name);
    if (!(await adopt()).includes('forked')) return;
    // A node that learns of its fork only from the repair restarts first, and asks for the command again.
    await world.time.sleep(5_000);
    await adopt();
  },
};
