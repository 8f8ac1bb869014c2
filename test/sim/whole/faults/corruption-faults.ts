import { decodeSegment } from '@grapevine/cluster-node/log/segment.ts';
import { type KeyValue, type KeyValueReader, type Table, tables } from '@grapevine/cluster-node/store/key-value.ts';
import { CheckedReader } from '@grapevine/cluster-node/store/parity/checked-reader.ts';
import { isStriped, stripedTables } from '@grapevine/cluster-node/store/parity/striped-records.ts';
import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import type { NodeHost } from '../machine/node-host.ts';
import type { World } from '../world.ts';
import type { Fault } from './fault.ts';
import { repair } from './operator.ts';

/** Few records matter to a caller at a given moment, so one occurrence corrupts several, one after the other. */
const rounds = 3;

/** Flips a bit in any record of any table or in any small file, or removes it. */
export const corruptedRecord: Fault = {
  weight: 2,
  isForSuspect: true,
  isForSoleVoter: true,
  async occur({ world, node }) {
    for (let round = 0; round < rounds; round++) {
      if (world.random.float() < 0.15) corruptSomeFile(world, node);
      else await corruptSomeRecord(world, node);
      restartSome(world, node);
      await world.time.sleep(4_000);
      await world.stir();
      await world.time.sleep(3_000);
      // That time is enough for the scrub.
      await (world.random.float() < 0.8 ? repair(world, node) : world.time.sleep(45_000));
    }
  },
};

/** Corrupts a segment that another node has too. */
export const corruption: Fault = {
  fits: ({ nodes }) => nodes >= 2,
  isForSuspect: true,
  async occur({ world, node }) {
    const segments = kindsIn(world, node, 'segments').flat();
    if (segments.length === 0) return;
    corruptRecord(world, node, 'segments', world.pick(segments));
    if (world.random.float() < 0.5) await repair(world, node);
  },
};

function corruptSomeFile(world: World, node: NodeHost): void {
  const { files } = node.disk;
  if (files.size === 0) return;
  const [name, text] = world.pick([...files]);
  const isLost = world.random.float() < 0.3;
  world.story.note(
    'fault',
    `on the disk of ${node.name}, the file ${name} ${isLost ? 'is lost' : 'gets a flipped bit'}`,
  );
  if (isLost) files.delete(name);
  else files.set(name, Buffer.from(withFlippedBit(world, Buffer.from(text))).toString());
  // The manual tells the operator to delete these files if the error of a start names them.
  node.remedy = (error) => {
    const named = ['origin.key', 'boot-epoch', 'owner'].find((file) => String(error).includes(`data/${file}`));
    return named !== undefined && node.disk.files.delete(named);
  };
}

async function corruptSomeRecord(world: World, node: NodeHost): Promise<void> {
  const before = node.disk.database.copy();
  await world.stir();
  await world.time.sleep(1_000);
  // The manual promises a correction only while the neighbours of a record and their parity are sound.
  if (!isSound(node)) return;
  if (world.random.float() < 0.5) return corruptRecentRecords(world, node, before);
  const kinds = tables.flatMap((table) => kindsIn(world, node, table).map((records) => ({ table, records })));
  const { table, records } = world.pick(kinds);
  corruptRecord(world, node, table, world.pick(records));
}

/**
 * The next decisions depend on the records that were just written, and most of all on those that keep changing. Tables
 * with a parity are corrected independently, so each of them gets its corruption at the same time.
 */
function corruptRecentRecords(world: World, node: NodeHost, before: KeyValueReader): void {
  const drawn = world.pick(tables);
  for (const table of isStriped(drawn) ? stripedTables : [drawn]) {
    const records = kindsIn(world, node, table).flat();
    const added = records.filter(([key]) => before.get(table, key) === undefined);
    const changed = records.filter(([key, value]) => !equalBytes(before.get(table, key) ?? value, value));
    const choices = [added, changed, changed].filter((choice) => choice.length > 0);
    if (choices.length > 0) corruptRecord(world, node, table, world.pick(world.pick(choices)));
  }
}

function isSound({ disk }: NodeHost): boolean {
  const reader = new CheckedReader(disk.database);
  return reader.hasStripes && reader.checkAll(true).every((matches) => matches);
}

/** The records that may be corrupted, by kind. A key begins with a name or a byte that tells its kind. */
function kindsIn(world: World, node: NodeHost, table: Table): KeyValue[][] {
  const records = [...node.disk.database.scan(table)].filter(
    ([, value]) => table !== 'segments' || hasCopy(world, node, value),
  );
  const kindOf = ([key]: KeyValue) => /^[a-z]+( [a-z]{2})?|^./s.exec(Buffer.from(key).toString('latin1'))?.[0];
  return [...Map.groupBy(records, kindOf).values()];
}

/** The only sound copy of a message cannot be repaired, so only the suspect's segments are corrupted. */
function hasCopy({ nodes, suspect }: World, node: NodeHost, segment: Uint8Array): boolean {
  if (node !== suspect) return false;
  try {
    const { origin, size } = decodeSegment(segment).head;
    return nodes.some((other) => other !== node && (other.running?.node.head(origin)?.size ?? 0) >= size);
  } catch {
    return false;
  }
}

function corruptRecord(world: World, { name, disk }: NodeHost, table: Table, [key, value]: KeyValue): void {
  world.excuses.begin('corruption');
  if (table === 'segments') world.excuses.begin('corrupted message');
  const flippedKey = withFlippedBit(world, key);
  const [how, corrupted] = world.pick<[string, KeyValue | undefined]>([
    ['is lost', undefined],
    [`gets the key ${flippedKey.toHex()}`, [flippedKey, value]],
    ['gets a flipped bit in its value', [key, withFlippedBit(world, value)]],
  ]);
  world.story.note('fault', `on the disk of ${name}, ${table}/${key.toHex()} ${how}`);
  disk.database.overwrite(table, key, corrupted);
}

function withFlippedBit({ random }: World, bytes: Uint8Array): Uint8Array {
  const at = random.below(Math.max(1, bytes.length));
  return Uint8Array.from(bytes, (byte, i) => (i === at ? byte ^ (1 << random.below(8)) : byte));
}

/** Caches hide corruption until their node restarts, or takes over from another one. */
function restartSome(world: World, corrupted: NodeHost): void {
  const node = world.pick([null, corrupted, corrupted, world.pick(world.nodes)]);
  if (node?.running === undefined) return;
  world.story.note('fault', `${node.name} is killed, and restarts`);
  using _affliction = world.health.afflict([node.name]);
  node.kill();
  node.start();
}
