/**
 * The table `forks`: evidence of every fork that this node has seen. Open forks are never removed or overwritten. Of
 * the resolved forks, the latest are kept. A corrupted record is treated as missing: the next comparison finds its fork
 * again.
 *
 * ```
 * key    origin 16 · seq u48 · first 8 bytes of this node's id there · first 8 bytes of the other id
 * value  JSON, see `forkSchema`
 * ```
 */
import { type Fork, forkSchema } from '@grapevine/shared/contracts/node-api.ts';
import { ByteWriter, equalBytes, fromHex } from '@grapevine/shared/encoding/bytes.ts';
import { jsonOrUndefined } from '@grapevine/shared/node-calls/json-call.ts';
import type { Batch } from '../../store/batch.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { everything } from '../../store/keys.ts';

/** Limit for open forks. An origin forks when a backup is restored, so even dozens are implausible. */
const maxOpen = 256;
/** Limit for resolved forks, which are kept for reference. */
const maxEnded = 64;

/** Open forks first, then the latest first. */
export function listForks(reader: KeyValueReader): Fork[] {
  const forks = [...reader.range('forks', everything)].flatMap(([key, value]) => decode(key, value) ?? []);
  const openFirst = ({ endedMs }: Fork): number => (endedMs === null ? 0 : 1);
  return forks.sort((a, b) => openFirst(a) - openFirst(b) || b.foundMs - a.foundMs);
}

export function openForks(reader: KeyValueReader): Fork[] {
  return listForks(reader).filter(({ endedMs }) => endedMs === null);
}

/**
 * Records a fork that was just seen. A known fork keeps its first evidence and is open again. Returns the record, or
 * undefined if the table is full.
 */
export function noteFork(batch: Batch, fork: Fork): Fork | undefined {
  const key = keyOf(fork);
  const stored = batch.get('forks', key);
  const known = stored && decode(key, stored);
  const noted = known === undefined ? fork : { ...known, peer: fork.peer, seenMs: fork.seenMs, endedMs: null };
  if (known === undefined && openForks(batch).length >= maxOpen) return undefined;
  batch.put('forks', key, encode(noted));
  return noted;
}

/** Marks a fork as resolved, and removes the oldest resolved fork if there are too many. */
export function endFork(batch: Batch, fork: Fork, nowMs: number): void {
  const others = listForks(batch).filter(({ endedMs }) => endedMs !== null);
  for (const old of others.sort((a, b) => (b.endedMs ?? 0) - (a.endedMs ?? 0)).slice(maxEnded - 1)) {
    batch.delete('forks', keyOf(old));
  }
  batch.put('forks', keyOf(fork), encode({ ...fork, endedMs: nowMs }));
}

function keyOf({ origin, seq, own, other }: Fork): Uint8Array {
  const writer = new ByteWriter(38, 38);
  writer.hex(origin);
  writer.u48(seq);
  writer.bytes(fromHex(own.id).subarray(0, 8));
  writer.bytes(fromHex(other.id).subarray(0, 8));
  return writer.finish();
}

function encode(fork: Fork): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(fork));
}

function decode(key: Uint8Array, value: Uint8Array): Fork | undefined {
  const fork = forkSchema.safeParse(jsonOrUndefined(Buffer.from(value).toString())).data;
  return fork !== undefined && equalBytes(keyOf(fork), key) ? fork : undefined;
}
