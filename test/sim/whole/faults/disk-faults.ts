import { decodeSegment } from '@grapevine/cluster-node/replication/wire/segment.ts';
import { Disk } from '../machine/disk.ts';
import type { NodeHost } from '../machine/node-host.ts';
import type { Fault } from './fault.ts';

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
  async occur({ world, node: { name, disk }, last }) {
    disk.flushMs = world.pick([100, 1_000, 8_000]);
    await last(`the disk of ${name} takes ${disk.flushMs} ms for a flush`);
    disk.flushMs = 1;
  },
};

export const emptyDisk: Fault = {
  fewestNodes: 2,
  isForSuspect: true,
  async occur({ world, node, last }) {
    using _harm = world.excuses.begin('lost disk');
    node.kill();
    node.disk = new Disk(world.random);
    await last(`${node.name} is killed, and gets an empty disk`);
    node.start();
  },
};

/** Any node, even a sole voter, starts with an empty folder at a moment when the others have all that it has. */
export const replacement: Fault = {
  fewestNodes: 2,
  isAlone: true,
  async occur({ world: { nodes, time, random, story, excuses }, node }) {
    const others = nodes.filter((other) => other !== node);
    const hasAll = ({ running }: NodeHost, sizes: ReadonlyMap<string, number> | undefined): boolean =>
      sizes?.entries().every(([origin, size]) => (running?.node.head(origin)?.size ?? 0) >= size) === true;
    const sizesOf = ({ running }: NodeHost) => running?.node.replica.flushed.vector;
    const becomes = async (isSo: () => boolean): Promise<boolean> => {
      for (let ms = 0; ms < 30_000 && !isSo(); ms += 10) await time.sleep(10);
      return isSo();
    };
    if (excuses.had('damage') || excuses.had('wrong rule')) return;
    if (!(await becomes(() => others.every((other) => hasAll(other, sizesOf(node)))))) return;
    story.note('fault', `${node.name} is replaced by a node with an empty disk`);
    const sizes = new Map(sizesOf(node));
    node.kill();
    node.disk = new Disk(random);
    node.start();
    story.expect(await becomes(() => hasAll(node, sizes)), 'a new node catches up', node.name);
  },
};

export const oldBackup: Fault = {
  fewestNodes: 2,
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

/** Flips a bit in a segment that another node has too. */
export const damage: Fault = {
  fewestNodes: 2,
  isForSuspect: true,
  async occur({ world, node }) {
    const { database } = node.disk;
    const hasCopy = ([, bytes]: readonly [Uint8Array, Uint8Array]): boolean => {
      try {
        const { origin, size } = decodeSegment(bytes).head;
        return world.nodes.some((other) => other !== node && (other.running?.node.head(origin)?.size ?? 0) >= size);
      } catch {
        return false;
      }
    };
    const all = [...database.range('segments', { from: new Uint8Array(), to: new Uint8Array(64).fill(0xff) })];
    const segment = all[world.random.below(all.length)];
    if (segment === undefined || !hasCopy(segment)) return;
    world.excuses.begin('damage');
    const [key, value] = [segment[0], Uint8Array.from(segment[1])];
    const at = world.random.below(value.length);
    value[at] = (value[at] ?? 0) ^ (1 << world.random.below(8));
    world.story.note('fault', `a bit flips on the disk of ${node.name}, in byte ${at} of the segment ${key.toHex()}`);
    await database.write([{ table: 'segments', key, value }]);
  },
};
