/**
 * The blocks of 256 entries that may have something to prune, in the order of their last erasure:
 *
 * ```
 * "pruning on"                                                  nodes without this mark take no notes
 * "pruning queue " · sinceMs u48 · origin 16 · start u48  →  the entry at which pruning continues, u48
 * "pruning block " · origin 16 · start u48                →  sinceMs u48, to find the block in the queue
 * ```
 *
 * The code that erases has no clock. It queues a block with the time 0, which the pruner replaces.
 */
import { ByteReader, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { originLength } from '@grapevine/shared/log/head.ts';
import { blockStart } from '../archive-blocks.ts';
import type { Batch } from '../batch.ts';
import type { KeyValueReader } from '../key-value.ts';
import { keysUnder, seqKey } from '../keys.ts';
import { decodeNote, encodeNote, noteKey } from './pruning-notes.ts';

const mark = noteKey('on');
const queuePrefix = noteKey('queue ');
const blockPrefix = noteKey('block ');

export interface ErasedBlock {
  readonly origin: string;
  readonly start: number;
  /** No entry of the block was erased after this time of the wall clock. 0 if the time is not set yet. */
  readonly sinceMs: number;
  /** The segments before this entry have been looked at. */
  readonly next: number;
}

export function isPruning(reader: KeyValueReader): boolean {
  return reader.get('meta', mark) !== undefined;
}

export function setPruning(batch: Batch, isOn: boolean): void {
  if (isOn !== isPruning(batch)) batch.add({ table: 'meta', key: mark, value: isOn ? new Uint8Array(0) : undefined });
}

/** Records that the segment which starts at `firstSeq` has new erased entries. */
export function noteErasure(batch: Batch, origin: string, firstSeq: number): void {
  const start = blockStart(firstSeq);
  if (isPruning(batch)) batch.put('meta', queueKey({ origin, start, sinceMs: 0 }), encodeNote(start));
}

/**
 * Whether the block is in the queue with a time. A time in the future does not count: such a time comes from a clock
 * that has been corrected since.
 */
export function isQueued(reader: KeyValueReader, block: Pick<ErasedBlock, 'origin' | 'start'>, nowMs: number): boolean {
  const sinceMs = decodeNote(reader.get('meta', blockKey(block)));
  return sinceMs > 0 && sinceMs <= nowMs;
}

/** The block that has waited longest. Blocks without a time come first. */
export function firstErasedBlock(reader: KeyValueReader): ErasedBlock | undefined {
  const [pair] = reader.range('meta', keysUnder(queuePrefix));
  if (pair === undefined) return undefined;
  const fields = new ByteReader(pair[0].subarray(queuePrefix.length));
  const sinceMs = fields.u48();
  const origin = toHex(fields.bytes(originLength));
  const start = fields.u48();
  return { origin, start, sinceMs, next: Math.max(start, decodeNote(pair[1])) };
}

/** Moves a block to another position in the queue, or records how far it has been pruned. */
export function requeue(
  batch: Batch,
  block: ErasedBlock,
  change: Partial<Pick<ErasedBlock, 'sinceMs' | 'next'>>,
): void {
  dequeue(batch, block);
  const changed = { ...block, ...change };
  batch.put('meta', queueKey(changed), encodeNote(changed.next));
  batch.put('meta', blockKey(changed), encodeNote(changed.sinceMs));
}

export function dequeue(batch: Batch, block: ErasedBlock): void {
  const earlier = { ...block, sinceMs: decodeNote(batch.get('meta', blockKey(block))) };
  for (const key of [queueKey(block), queueKey(earlier), blockKey(block)]) batch.delete('meta', key);
}

function queueKey({ origin, start, sinceMs }: Omit<ErasedBlock, 'next'>): Uint8Array {
  return Buffer.concat([queuePrefix, encodeNote(sinceMs), seqKey(origin, start)]);
}

function blockKey({ origin, start }: Pick<ErasedBlock, 'origin' | 'start'>): Uint8Array {
  return Buffer.concat([blockPrefix, seqKey(origin, start)]);
}
