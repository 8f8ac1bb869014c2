/**
 * The runs of an index. Stored in `meta` as `nextId u32 · (id u32 · level u8 · into u32 · first u32 · end u32) × runs`.
 */
import { ByteReader, ByteWriter, equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import type { Batch } from '../batch.ts';
import { readStored } from '../corruption.ts';
import type { KeyValueReader } from '../key-value.ts';
import { metaKey } from '../keys.ts';

export interface SortedRun {
  readonly id: number;
  readonly level: number;
  /** The run that this run is being merged into; 0 for none. */
  readonly into: number;
  /** Numbers of its chunks: from `first` up to but excluding `end`. */
  readonly first: number;
  readonly end: number;
}

/** The level of the runs that take part in a full merge, which other merges leave alone. */
export const fullMergeLevel = 0xff;

export interface Manifest {
  /** Starts with 1. */
  readonly nextId: number;
  /** Oldest first. */
  readonly runs: readonly SortedRun[];
}

const runBytes = 4 + 1 + 4 + 4 + 4;

/**
 * The last manifest that was read, by index. Every message with an idempotency key reads a manifest, and manifests
 * rarely change.
 */
const lastRead = new Map<number, { readonly bytes: Uint8Array; readonly manifest: Manifest }>();

export function readManifest(reader: KeyValueReader, index: number): Manifest {
  const bytes = reader.get('meta', manifestKey(index));
  if (bytes === undefined) return { nextId: 1, runs: [] };
  const last = lastRead.get(index);
  if (last !== undefined && equalBytes(last.bytes, bytes)) return last.manifest;
  const manifest = decodeManifest(bytes, index);
  lastRead.set(index, { bytes, manifest });
  return manifest;
}

function decodeManifest(bytes: Uint8Array, index: number): Manifest {
  return readStored(`Runs of index ${index}`, () => {
    const fields = new ByteReader(bytes);
    const nextId = fields.u32();
    const runs: SortedRun[] = [];
    while (fields.remaining > 0) {
      runs.push({ id: fields.u32(), level: fields.u8(), into: fields.u32(), first: fields.u32(), end: fields.u32() });
    }
    return { nextId, runs };
  });
}

export function writeManifest(batch: Batch, index: number, { nextId, runs }: Manifest): void {
  // A level has fewer than a dozen runs, but they pile up while a corrupted chunk blocks their merge.
  const writer = new ByteWriter(4 + runBytes * runs.length);
  writer.u32(nextId);
  for (const { id, level, into, first, end } of runs) {
    writer.u32(id);
    writer.u8(level);
    writer.u32(into);
    writer.u32(first);
    writer.u32(end);
  }
  batch.put('meta', manifestKey(index), writer.finish());
}

const keyPrefix = metaKey('runs/');
const keys: Uint8Array[] = [];

function manifestKey(index: number): Uint8Array {
  keys[index] ??= metaKey(`runs/${index}`);
  return keys[index];
}

/** Whether this key of the table `meta` belongs to a manifest. */
export function isManifestKey(key: Uint8Array): boolean {
  return equalBytes(key.subarray(0, keyPrefix.length), keyPrefix);
}
