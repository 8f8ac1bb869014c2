/**
 * The format of the write-ahead journal. It has two files that are used in turn. A file is overwritten only after all
 * of its records are in the database.
 *
 * ```
 * file   = magic 20 · id 16, to the end of the first block · record …
 * record = sequence u48 · confirmed u48 · length u32 · crc32 u32 · payload, to the end of a block
 * ```
 *
 * Records start at blocks of 4 KiB, so writing one record never touches another record. Sequence numbers have no gaps.
 * `confirmed` is the newest record that was known to be on disk, with all earlier records, when this record was
 * created. Records up to the highest `confirmed` were acknowledged, so a missing record among them is corruption. Later
 * records may be incomplete after a crash.
 *
 * The checksum covers salt, sequence, confirmed, length and payload. The database stores the salt, which changes each
 * time the journal is opened. So records from before that opening are invalid, and nobody can publish a message that
 * looks like a record.
 */
import { crc32 } from 'node:zlib';
import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';

export interface JournalRecord {
  readonly sequence: number;
  readonly confirmed: number;
  readonly payload: Uint8Array;
}

/**
 * The size of each of the journal's two files, in bytes. It limits how much a restart has to read, and how many changes
 * can wait in memory for the database.
 */
export const fileBytes = 4 * 1024 * 1024;
/** The unit in which disks and file systems write: one page of the page cache, or eight sectors. */
export const blockBytes = 4096;
export const recordHeaderBytes = 20;
export const idBytes = 16;
export const saltBytes = 16;
export const maxPayloadBytes = fileBytes - blockBytes - recordHeaderBytes;

const magic = Buffer.from('grapevine-journal-2\0');
const crcAt = 16;

/** The journal's files, in the data directory. */
export const journalNames = ['journal-0', 'journal-1'] as const;

/** A journal file without records. */
export function emptyFile(id: Uint8Array): Buffer {
  const file = Buffer.alloc(fileBytes);
  magic.copy(file);
  file.set(id, magic.length);
  return file;
}

/** Describes what `file` is, if it is not the journal with this id. */
export function mismatchOf(file: Buffer, id: Uint8Array): string | undefined {
  if (file.length !== fileBytes) return `${file.length} bytes, expected ${fileBytes}`;
  if (!equalBytes(file.subarray(0, magic.length), magic)) return 'a file of another kind';
  const found = file.subarray(magic.length, magic.length + idBytes);
  return equalBytes(found, id) ? undefined : 'the journal of another database';
}

/** Length of a record in its file, in bytes. */
export function paddedLength(payloadBytes: number): number {
  return Math.ceil((recordHeaderBytes + payloadBytes) / blockBytes) * blockBytes;
}

/** Writes the header and padding of a record. `record` must have the padded length and already contain the payload. */
export function sealRecord(
  record: Buffer,
  salt: Uint8Array,
  { sequence, confirmed, payloadBytes }: { sequence: number; confirmed: number; payloadBytes: number },
): void {
  record.writeUIntBE(sequence, 0, 6);
  record.writeUIntBE(confirmed, 6, 6);
  record.writeUInt32BE(payloadBytes, 12);
  record.fill(0, recordHeaderBytes + payloadBytes);
  record.writeUInt32BE(checksum(salt, record, payloadBytes), crcAt);
}

/** The valid records of a file, in order of position. */
export function* recordsIn(file: Buffer, salt: Uint8Array): Generator<JournalRecord> {
  for (let at = blockBytes; at < file.length;) {
    const record = recordAt(file, at, salt);
    if (record !== undefined) yield record;
    // Skip invalid data by one block only, because valid records may follow.
    at += record === undefined ? blockBytes : paddedLength(record.payload.length);
  }
}

function recordAt(file: Buffer, at: number, salt: Uint8Array): JournalRecord | undefined {
  const sequence = file.readUIntBE(at, 6);
  const length = file.readUInt32BE(at + 12);
  if (sequence === 0 || at + recordHeaderBytes + length > file.length) return undefined;
  const record = file.subarray(at, at + recordHeaderBytes + length);
  if (record.readUInt32BE(crcAt) !== checksum(salt, record, length)) return undefined;
  return { sequence, confirmed: record.readUIntBE(6, 6), payload: record.subarray(recordHeaderBytes) };
}

function checksum(salt: Uint8Array, record: Buffer, payloadBytes: number): number {
  const start = crc32(record.subarray(0, crcAt), crc32(salt));
  return crc32(record.subarray(recordHeaderBytes, recordHeaderBytes + payloadBytes), start);
}
