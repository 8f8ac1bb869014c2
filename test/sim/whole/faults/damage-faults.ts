import { decodeSegment } from '@grapevine/cluster-node/log/segment.ts';
import type { KeyValue, Table } from '@grapevine/cluster-node/storage/store/key-value.ts';
import type { NodeHost } from '../machine/node-host.ts';
import type { World } from '../world.ts';
import type { Fault } from './fault.ts';
import { repair } from './operator.ts';

const everything = { from: new Uint8Array(), to: new Uint8Array(64).fill(0xff) };

/** Flips a bit in a Merkle tree or in the totals of a topic, which a node can compute again. */
export const damagedIndex: Fault = {
  isForSuspect: true,
  async occur({ world, node }) {
    const table = world.pick(['tiles', 'topics'] as const);
    const all = [...node.disk.database.range(table, everything)];
    if (all.length > 0) await flipBit(world, node, table, world.pick(all));
    // That is enough for the scrub.
    await world.time.sleep(45_000);
  },
};

/** Flips a bit in a segment that another node has too. */
export const damage: Fault = {
  fits: ({ nodes }) => nodes >= 2,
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
    const all = [...database.range('segments', everything)];
    const segment = all[world.random.below(all.length)];
    if (segment === undefined || !hasCopy(segment)) return;
    world.excuses.begin('damaged message');
    await flipBit(world, node, 'segments', segment);
    if (world.random.float() < 0.5) await repair(world, node);
  },
};

async function flipBit(world: World, { name, disk }: NodeHost, table: Table, [key, bytes]: KeyValue): Promise<void> {
  world.excuses.begin('damage');
  const value = Uint8Array.from(bytes);
  const at = world.random.below(value.length);
  value[at] = (value[at] ?? 0) ^ (1 << world.random.below(8));
  world.story.note('fault', `a bit flips on the disk of ${name}, in byte ${at} of ${table}/${key.toHex()}`);
  await disk.database.write([{ table, key, value }]);
}
