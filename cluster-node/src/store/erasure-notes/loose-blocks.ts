/**
 * Counts the bytes that stored segments have lost since `Packer` last packed them, for each *block* of 1,024 entries:
 *
 * ```
 * meta  "loose " · isDue u8 · origin 16 · first seq u48 → bytes u48
 * ```
 */
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { originLength } from '@grapevine/shared/log/head.ts';
import type { PrunedRange } from '../../log/segment.ts';
import type { Batch } from '../batch.ts';
import type { KeyRange, KeyValueReader } from '../key-value.ts';
import { afterPrefix, metaKey, seqKey, seqOfKey } from '../keys.ts';
import { type Rewrite, replaceSegments } from '../replace-segments.ts';
import { decodeNote, encodeNote } from './pruning-notes.ts';

/**
 * Entries in one block. Smaller blocks would waste space, because packing leaves about two pages per block partly
 * empty. Larger blocks would delay commits: packing this many segments of one entry takes some milliseconds.
 */
const blockEntries = 1_024;
/** Packing writes a whole block again, so it waits until that frees four pages. */
const dueBytes = 16 * 1024;

const waiting = Uint8Array.of(...metaKey('loose '), 0);
const due = Uint8Array.of(...metaKey('loose '), 1);

export interface LooseBlock {
  readonly origin: string;
  readonly firstSeq: number;
  readonly bytes: number;
}

/** Replaces a stored segment by a shorter form of it. */
export function shortenSegment(batch: Batch, rewrite: Rewrite): void {
  replaceSegments(batch, rewrite);
  const { before, after } = rewrite;
  const block = { origin: after.origin, firstSeq: after.firstSeq - (after.firstSeq % blockEntries) };
  const lost = Math.max(0, before.bytes.length - after.bytes.length);
  const dueKey = keyOf(due, block);
  const waitingKey = keyOf(waiting, block);
  const wasDue = batch.get('meta', dueKey);
  // A corrupted count is 0, because it must not keep a message from being erased.
  const bytes = decodeNote(wasDue ?? batch.get('meta', waitingKey)) + lost;
  if (wasDue === undefined && bytes >= dueBytes) batch.delete('meta', waitingKey);
  batch.put('meta', wasDue !== undefined || bytes >= dueBytes ? dueKey : waitingKey, encodeNote(bytes));
}

/** The first block that is worth packing, after the block `after`. */
export function nextDueBlock(reader: KeyValueReader, after?: LooseBlock): LooseBlock | undefined {
  const from = after === undefined ? due : keyOf(due, { ...after, firstSeq: after.firstSeq + 1 });
  const [pair] = reader.range('meta', { from, to: afterPrefix(due) });
  if (pair === undefined) return undefined;
  const position = pair[0].subarray(due.length);
  return {
    origin: toHex(position.subarray(0, originLength)),
    firstSeq: seqOfKey(position),
    bytes: decodeNote(pair[1]),
  };
}

export function segmentsOf({ origin, firstSeq }: LooseBlock): KeyRange {
  return { from: seqKey(origin, firstSeq), to: seqKey(origin, firstSeq + blockEntries) };
}

/** Forgets a block that was packed, unless it has lost more bytes meanwhile. */
export function forgetBlock(batch: Batch, block: LooseBlock): void {
  const key = keyOf(due, block);
  if (decodeNote(batch.get('meta', key)) === block.bytes) batch.delete('meta', key);
}

export function forgetBlocksIn(batch: Batch, { origin, firstSeq, head }: PrunedRange): void {
  const first = { origin, firstSeq };
  const end = { origin, firstSeq: head.size - blockEntries + 1 };
  if (end.firstSeq <= firstSeq) return;
  for (const prefix of [waiting, due])
    batch.deleteRange('meta', { from: keyOf(prefix, first), to: keyOf(prefix, end) });
}

function keyOf(prefix: Uint8Array, { origin, firstSeq }: Omit<LooseBlock, 'bytes'>): Uint8Array {
  return Buffer.concat([prefix, seqKey(origin, firstSeq)]);
}
