/**
 * How the nodes of a tree are stored on disk. Tile `(group, tile)` contains 64 neighbouring nodes of level `6·group`
 * and their complete ancestors below level `6·group + 6`, in the order in which they become complete. So a tile only
 * grows at its end, and its number of leaves determines its length. A full tile has 64+32+16+8+4+2 = 126 hashes: 4,032
 * bytes, one page.
 */
import { DecodeError } from '@grapevine/shared/encoding/decode-error.ts';
import { pooledBytes } from '@grapevine/shared/encoding/pooled-bytes.ts';
import { hashLength } from '@grapevine/shared/merkle/tree-hash.ts';
import type { NodeReader } from '@grapevine/shared/merkle/tree-reader.ts';
import { wordsOf } from './words.ts';

/** 32-bit words in one hash. */
const hashWords = hashLength / 4;
/** Number of levels in one tile. */
export const tileLevels = 6;
/** Number of nodes on the lowest level of a full tile. */
export const tileWidth = 2 ** tileLevels;
/** Number of hashes in a full tile. */
export const maxTileHashes = 2 * tileWidth - 2;
/**
 * The most groups of six tree levels, which is enough for a tree with 48 levels. With this limit, `keyOf` can combine a
 * tile's two coordinates in one number.
 */
const maxGroups = 16;

export interface TileId {
  /**
   * Which six levels of the tree the tile contains: group 0 has levels 0 to 5, group 1 has levels 6 to 11, and so on.
   */
  readonly group: number;
  readonly tile: number;
}

/** Returns the stored bytes of one tile, or `undefined` if there are none. */
export type ReadTile = (group: number, tile: number) => Uint8Array | undefined;

/** Returns the tile of a node, and the node's `offset` in hashes from the start of the tile. */
export function locate(level: number, index: number): TileId & { readonly offset: number } {
  const local = level % tileLevels;
  const perTile = tileWidth >>> local;
  const tile = Math.floor(index / perTile);
  return { group: (level - local) / tileLevels, tile, offset: offsetOf(local, index - tile * perTile) };
}

/**
 * Number of hashes in a tile with `leaves` nodes on its lowest level: those nodes and all ancestors that they complete.
 */
export function hashesInTile(leaves: number): number {
  let hashes = 0;
  for (let local = 0; local < tileLevels; local++) hashes += leaves >>> local;
  return hashes;
}

/**
 * Reads nodes from the tiles of one snapshot. Caches the last tile of each group, because proofs read neighbouring
 * nodes.
 */
export class TileReader implements NodeReader {
  readonly #read: ReadTile;
  readonly #last: { readonly tile: number; readonly bytes: Uint8Array | undefined }[] = [];

  constructor(read: ReadTile) {
    this.#read = read;
  }

  /**
   * Returns the hash as a view of the tile. Throws `DecodeError` if the tile does not have it or has an invalid length.
   */
  node(level: number, index: number): Uint8Array {
    const { group, tile, offset } = locate(level, index);
    const bytes = this.#tile(group, tile);
    const end = (offset + 1) * hashLength;
    if (bytes === undefined || bytes.length < end || !tileLengths.has(bytes.length)) {
      throw new DecodeError(
        `Tile ${group}/${tile}: expected ${end} bytes or more, found ${bytes?.length ?? 'no tile'} (node ${level}/${index}).`,
      );
    }
    const hash = hashIn(bytes, offset);
    if (hash === undefined) throw new DecodeError(`Tile ${group}/${tile}: found zeros for node ${level}/${index}.`);
    return hash;
  }

  #tile(group: number, tile: number): Uint8Array | undefined {
    const last = this.#last[group];
    if (last?.tile === tile) return last.bytes;
    const bytes = this.#read(group, tile);
    this.#last[group] = { tile, bytes };
    return bytes;
  }
}

/**
 * Returns a tile of `leaves` leaves with another hash at position `offset`. Corrects the length of a missing or invalid
 * tile, with zeros for unknown hashes.
 */
export function withHash(tile: Uint8Array | undefined, leaves: number, offset: number, hash: Uint8Array): Uint8Array {
  const corrected = resized(tile, leaves);
  corrected.set(hash, offset * hashLength);
  return corrected;
}

/** Number of leaves of tile `(group, tile)` in a tree of `size` leaves. */
export function leavesOfTile({ group, tile }: TileId, size: number): number {
  const nodes = Math.floor(size / 2 ** (tileLevels * group));
  return Math.max(0, Math.min(tileWidth, nodes - tile * tileWidth));
}

/**
 * Returns a tile of a tree of `size` leaves, with zeros for the nodes below `subtreesBetween(from, to)`. Corrects its
 * length like `withHash`.
 */
export function withoutNodesBetween(
  bytes: Uint8Array | undefined,
  { group, tile }: TileId,
  { from, to, size }: { readonly from: number; readonly to: number; readonly size: number },
): Uint8Array {
  const blanked = resized(bytes, leavesOfTile({ group, tile }, size));
  for (let local = 0; local < tileLevels; local++) {
    const perTile = tileWidth >>> local;
    const parentLeaves = 2 ** (tileLevels * group + local + 1);
    for (let position = 0; position < perTile; position++) {
      const parentStart = Math.floor((tile * perTile + position) / 2) * parentLeaves;
      const at = offsetOf(local, position) * hashLength;
      if (parentStart >= from && parentStart + parentLeaves <= to) blanked.fill(0, at, at + hashLength);
    }
  }
  return blanked;
}

/** The hash at position `offset` of a tile. Undefined if the tile is too short, or has zeros there. */
export function hashIn(tile: Uint8Array | undefined, offset: number): Uint8Array | undefined {
  const hash = tile?.subarray(offset * hashLength, (offset + 1) * hashLength);
  return hash?.length === hashLength && hash.some((byte) => byte !== 0) ? hash : undefined;
}

function resized(tile: Uint8Array | undefined, leaves: number): Uint8Array {
  const bytes = new Uint8Array(hashesInTile(leaves) * hashLength);
  bytes.set(tile?.subarray(0, bytes.length) ?? []);
  return bytes;
}

interface OpenTile extends TileId {
  /** Has the length of a full tile. */
  readonly words: Uint32Array;
  leaves: number;
}

/** Collects nodes from a `Frontier` into tiles to be written. */
export class TileWriter {
  readonly #read: ReadTile;
  readonly #open = new Map<number, OpenTile>();

  /** `read` returns the stored bytes of a tile. It is called once per tile, and only for existing tiles. */
  constructor(read: ReadTile) {
    this.#read = read;
  }

  /**
   * A `NodeSink`. Nodes must arrive in the order of `Frontier.append`. Throws `DecodeError` if the stored tile does not
   * contain exactly the nodes before `first`: the tiles then no longer match the tree, and writing would make the
   * corruption permanent.
   */
  add(level: number, first: number, hashes: Uint8Array): void {
    const local = level % tileLevels;
    const group = (level - local) / tileLevels;
    const perTile = tileWidth >>> local;
    const words = wordsOf(hashes);
    for (let at = 0, index = first; at < words.length;) {
      const tile = Math.floor(index / perTile);
      const start = index - tile * perTile;
      const count = Math.min(perTile - start, (words.length - at) / hashWords);
      const target = local === 0 ? this.#grow(group, tile, start, count) : this.#opened(group, tile);
      for (let position = start; position < start + count; position++, at += hashWords) {
        copyHash(words, at, target.words, offsetOf(local, position) * hashWords);
      }
      index += count;
    }
  }

  /** Returns the complete content of all tiles changed since the last call. */
  take(): (TileId & { readonly bytes: Uint8Array })[] {
    const tiles = [...this.#open.values()].map(({ group, tile, words, leaves }) => ({
      group,
      tile,
      bytes: new Uint8Array(words.buffer, words.byteOffset, hashesInTile(leaves) * hashLength),
    }));
    this.#open.clear();
    return tiles;
  }

  #grow(group: number, tile: number, leaves: number, count: number): OpenTile {
    const key = keyOf(group, tile);
    let open = this.#open.get(key);
    if (open === undefined) {
      open = { group, tile, words: wordsOf(pooledBytes(maxTileHashes * hashLength)), leaves };
      if (leaves > 0) open.words.set(wordsOf(this.#stored(group, tile, leaves)));
      this.#open.set(key, open);
    }
    open.leaves = leaves + count;
    return open;
  }

  #stored(group: number, tile: number, leaves: number): Uint8Array {
    const bytes = this.#read(group, tile);
    const expected = hashesInTile(leaves) * hashLength;
    if (bytes?.length === expected) return bytes;
    throw new DecodeError(`Tile ${group}/${tile}: expected ${expected} bytes, found ${bytes?.length ?? 'no tile'}.`);
  }

  #opened(group: number, tile: number): OpenTile {
    const open = this.#open.get(keyOf(group, tile));
    if (open === undefined) throw new RangeError(`Tile ${group}/${tile}: a node arrived before its children.`);
    return open;
  }
}

/**
 * A node becomes complete with the last leaf below it, immediately after its own descendants on the path from that
 * leaf.
 */
function offsetOf(local: number, position: number): number {
  return (hashesByLeaves[((position + 1) << local) - 1] ?? 0) + local;
}

const hashesByLeaves = Array.from({ length: tileWidth + 1 }, (_, leaves) => hashesInTile(leaves));
const tileLengths = new Set(hashesByLeaves.map((hashes) => hashes * hashLength));

function keyOf(group: number, tile: number): number {
  return tile * maxGroups + group;
}

function copyHash(from: Uint32Array, fromAt: number, to: Uint32Array, toAt: number): void {
  for (let i = 0; i < hashWords; i++) to[toAt + i] = from[fromAt + i] ?? 0;
}
