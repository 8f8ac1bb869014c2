/**
 * Entries whose bodies this node has moved to the archive. Other nodes get the segment with its bodies, unless the
 * archive has lost them.
 */
import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import { DecodeError } from '@grapevine/shared/encoding/decode-error.ts';
import { decodeEntry, type Entry, entryLimits } from '@grapevine/shared/log/entry.ts';
import { isInternalTopic } from '@grapevine/shared/log/internal-topics.ts';

/** What stays of an entry on the node. */
export interface ArchivedRecord {
  readonly kind: 'archived';
  readonly leafHash: Uint8Array;
  /** The canonical bytes of the entry with an empty body. */
  readonly fields: Uint8Array;
  readonly bodyLength: number;
}

/** An entry whose body is only in the archive. Its body is not empty. */
export interface ArchivedEntry extends Omit<Entry, 'body'> {
  readonly body: undefined;
  readonly bodyLength: number;
}

/** An entry as this node has it. */
export type LocalEntry = Entry | ArchivedEntry;

/** The length field of the body. It is the end of an entry whose body is empty. */
const bodyLengthBytes = 4;

/** Returns the record without its body. */
export function withoutBody(bytes: Uint8Array, { body }: Entry, leafHash: Uint8Array): ArchivedRecord {
  const length = bytes.length - body.length;
  // `allocUnsafe` takes the memory from Node's pool. A separate array would cost more than the rest of this function.
  const fields = Buffer.allocUnsafe(length);
  fields.set(bytes.subarray(0, length));
  fields.fill(0, length - bodyLengthBytes);
  return { kind: 'archived', leafHash, fields, bodyLength: body.length };
}

/** Returns a record from a peer. Throws `DecodeError` unless a node could have archived such an entry. */
export function requireArchivable(record: ArchivedRecord): ArchivedRecord {
  const { topic, body } = decodeEntry(record.fields);
  const { bodyLength } = record;
  if (body.length === 0 && bodyLength > 0 && bodyLength <= entryLimits.body && !isInternalTopic(topic)) return record;
  throw new DecodeError('Expected the fields of a message whose body is in the archive.');
}

/** Whether `record` is what remains of the entry with these bytes. No hash proves that for a record from a peer. */
export function isRecordOf({ fields, bodyLength }: ArchivedRecord, bytes: Uint8Array): boolean {
  const length = fields.length - bodyLengthBytes;
  return (
    bytes.length === fields.length + bodyLength && equalBytes(fields.subarray(0, length), bytes.subarray(0, length))
  );
}

/** Throws `DecodeError` if the fields are not the fields of an entry. */
export function archivedEntry({ fields, bodyLength }: ArchivedRecord): ArchivedEntry {
  return { ...decodeEntry(fields), body: undefined, bodyLength };
}
