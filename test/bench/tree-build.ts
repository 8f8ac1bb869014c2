/** Runs one contender of the tree benchmark once, in a separate process: `tree-build.ts WAY LEAVES`. Sends its CPU time in milliseconds. */
import { createHash, hash } from 'node:crypto';
import process from 'node:process';
import { nodeTreeHash } from '@grapevine/cluster-node/replication/crypto/node-tree-hash.ts';
import { Frontier } from '@grapevine/shared/merkle/frontier.ts';
import { TileWriter } from '@grapevine/shared/merkle/tiles.ts';
import { hashLength } from '@grapevine/shared/merkle/tree-hash.ts';
import { rival } from './rivals.ts';

export type TreeWay = 'grapevine' | 'grapevine-tiles' | 'merkletreejs-createHash' | 'merkletreejs-hash';

/** The parts of merkletreejs that this benchmark uses. */
interface MerkleTreeJs {
  readonly MerkleTree: new (leaves: readonly Buffer[], hash: (data: Buffer) => Buffer) => { getRoot(): Buffer };
}

/** The maximum number of entries in a segment: the node's own trees grow in such batches. */
const batch = 256;

/** Size of the tree that is built first to warm up the compiler. */
const warmUpLeaves = 200_000;

/**
 * Converts leaf hashes to a contender's input format, which is not measured. Returns the function that builds the tree
 * and returns its root.
 */
type Prepare = (leafHashes: Buffer) => () => Uint8Array;

const prepares: Readonly<Record<TreeWay, Prepare>> = {
  grapevine,
  'grapevine-tiles': grapevineTiles,
  'merkletreejs-createHash': merkleTreeJs((data) => createHash('sha256').update(data).digest()),
  'merkletreejs-hash': merkleTreeJs((data) => hash('sha256', data, 'buffer')),
};

const [way, leaves] = process.argv.slice(2);
const prepare = prepares[way as TreeWay];
prepare(leafHashes(warmUpLeaves))();
const build = prepare(leafHashes(Number(leaves)));
// CPU time of the whole process, because garbage collection in other threads is part of the cost. Other processes do
// not count.
const before = process.cpuUsage();
const root = build();
const took = process.cpuUsage(before);
if (root.length !== hashLength) throw new Error(`${way} returned a root of ${root.length} bytes`);
process.send?.((took.user + took.system) / 1_000);

/** Consecutive nodes of one level as `Frontier` reports them. */
interface NodeRun {
  readonly first: number;
  readonly hashes: Uint8Array;
}

/** Builds the tree like the node's core: segment by segment, with all tree nodes in memory. */
function grapevine(hashes: Buffer): () => Uint8Array {
  return () => {
    const levels: NodeRun[][] = [];
    return grow(hashes, (frontier, segment) =>
      frontier.append(segment, (level, first, nodes) => {
        levels[level] ??= [];
        levels[level].push({ first, hashes: nodes });
      }),
    );
  };
}

/** Also writes the nodes into tiles, as the store does, and continues each tile with the next segment. */
function grapevineTiles(hashes: Buffer): () => Uint8Array {
  return () => {
    const tiles = new Map<number, Uint8Array>();
    const keyOf = (group: number, tile: number): number => tile * 16 + group;
    return grow(hashes, (frontier, segment) => {
      const writer = new TileWriter((group, tile) => tiles.get(keyOf(group, tile)));
      frontier.append(segment, (level, first, nodes) => writer.add(level, first, nodes));
      for (const { group, tile, bytes } of writer.take()) tiles.set(keyOf(group, tile), bytes);
    });
  };
}

function grow(hashes: Buffer, append: (frontier: Frontier, segment: Uint8Array) => void): Uint8Array {
  const frontier = new Frontier(nodeTreeHash);
  for (let at = 0; at < hashes.length; at += batch * hashLength) {
    append(frontier, hashes.subarray(at, at + batch * hashLength));
  }
  return frontier.root();
}

function merkleTreeJs(sha256: (data: Buffer) => Buffer): Prepare {
  return (hashes) => {
    const { MerkleTree } = rival('merkletreejs') as MerkleTreeJs;
    const list = Array.from({ length: hashes.length / hashLength }, (_, i) =>
      hashes.subarray(i * hashLength, (i + 1) * hashLength),
    );
    return () => new MerkleTree(list, sha256).getRoot();
  };
}

/** Distinct bytes for each leaf. A multiplier spreads them, which is enough because nothing here needs random data. */
function leafHashes(count: number): Buffer {
  const bytes = Buffer.alloc(count * hashLength);
  for (let i = 0; i < count; i++) bytes.writeUInt32LE(Math.imul(i, 2_654_435_761) >>> 0, i * hashLength);
  return bytes;
}
