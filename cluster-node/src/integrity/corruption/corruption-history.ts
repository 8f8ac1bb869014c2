/**
 * All corruption that was ever found in this data. The history outlasts restarts, because corruption that returns shows
 * a failing disk. The record in `meta` is `"damage" → version u8 · records u48 · lastFoundMs u48`.
 */
import type { DamageHistory } from '@grapevine/shared/contracts/node-api.ts';
import { ByteReader, ByteWriter } from '@grapevine/shared/encoding/bytes.ts';
import type { Batch } from '../../store/batch.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { metaKey } from '../../store/keys.ts';

export const corruptionHistoryKey = metaKey('damage');
const version = 1;
const recordBytes = 13;

/** A missing or corrupted record is treated as no corruption. */
export function readCorruptionHistory(reader: KeyValueReader): DamageHistory {
  const value = reader.get('meta', corruptionHistoryKey);
  if (value?.length !== recordBytes || value[0] !== version) return { records: 0, lastFoundMs: null };
  const fields = new ByteReader(value.subarray(1));
  const records = fields.u48();
  const lastFoundMs = fields.u48();
  return { records, lastFoundMs };
}

export function writeCorruptionHistory(batch: Batch, records: number, lastFoundMs: number): void {
  const writer = new ByteWriter(recordBytes, recordBytes);
  writer.u8(version);
  writer.u48(records);
  writer.u48(lastFoundMs);
  batch.put('meta', corruptionHistoryKey, writer.finish());
}
