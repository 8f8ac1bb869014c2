/**
 * How far the scrub's pass has come, in `meta` as `"scrub" → origin 16 · seq u48`. A pass over a large store takes
 * days, so a node that began again at every start might never check its last log.
 */
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { originLength } from '@grapevine/shared/log/head.ts';
import type { LogPosition } from '../../log/log-position.ts';
import type { Batch } from '../../store/batch.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { metaKey, seqKey, seqOfKey } from '../../store/keys.ts';

const key = metaKey('scrub');

/**
 * Returns the position before which all entries were checked, with logs in the order of their origins. Undefined if no
 * pass was interrupted, or if the record is corrupted.
 */
export function readScrubPosition(reader: KeyValueReader): LogPosition | undefined {
  const value = reader.get('meta', key);
  if (value?.length !== originLength + 6) return undefined;
  return { origin: toHex(value.subarray(0, originLength)), seq: seqOfKey(value) };
}

/** Pass undefined when the pass has ended. */
export function writeScrubPosition(batch: Batch, position: LogPosition | undefined): void {
  batch.add({ table: 'meta', key, value: position && seqKey(position.origin, position.seq) });
}
