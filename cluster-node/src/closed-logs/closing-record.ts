import { ByteReader, ByteWriter, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { originLength } from '@grapevine/shared/log/head.ts';
import { closedLogsTopic, recordMark } from '@grapevine/shared/log/internal-topics.ts';
import type { LocalEntry } from '../log/archived-record.ts';
import type { EntryDraft } from '../log/entry-draft.ts';
import type { LogPosition } from '../log/log-position.ts';
import { unlessMalformed } from '../log/unless-malformed.ts';
import type { OriginSize } from '../network/wire/messages.ts';

const version = 1;
const headerBytes = 2 + 1 + originLength + 6;
const logBytes = originLength + 6;

/**
 * The most logs in one closing. A reader that is in the middle of these logs has a token with one entry per log, and
 * this limit keeps that token within 1,000 characters.
 */
export const maxLogsPerClosing = 32;

/** A record that closes logs of nodes that are gone. */
export interface ClosingRecord {
  /** The closing that this closing continues. */
  readonly previous: LogPosition | undefined;
  readonly logs: readonly OriginSize[];
}

/**
 * Returns a record with the body `0xff · version u8 = 1 · hasPrevious u8 (0 or 1) · previous (origin 16 · seq
 * u48)`, and for each log `origin 16 · size u48`. Without a previous closing, the field `previous` is 0.
 */
export function closingRecord(author: string, { previous, logs }: ClosingRecord): EntryDraft {
  const writer = new ByteWriter(headerBytes + logs.length * logBytes);
  writer.u8(recordMark);
  writer.u8(version);
  writer.u8(previous === undefined ? 0 : 1);
  writer.hex(previous?.origin ?? '0'.repeat(2 * originLength));
  writer.u48(previous?.seq ?? 0);
  for (const { origin, size } of logs) {
    writer.hex(origin);
    writer.u48(size);
  }
  const body = writer.finish();
  return { topic: closedLogsTopic, author, contentType: 'application/octet-stream', headers: {}, body };
}

/** Returns the content of a record; undefined if the entry is not such a record. */
export function closingIn({ topic, body }: Pick<LocalEntry, 'topic' | 'body'>): ClosingRecord | undefined {
  if (topic !== closedLogsTopic || body === undefined || body[0] !== recordMark || body[1] !== version)
    return undefined;
  return unlessMalformed(() => {
    const reader = new ByteReader(body.subarray(2));
    const hasPrevious = reader.u8() === 1;
    const position = { origin: toHex(reader.bytes(originLength)), seq: reader.u48() };
    const logs: OriginSize[] = [];
    while (reader.remaining > 0) logs.push({ origin: toHex(reader.bytes(originLength)), size: reader.u48() });
    return { previous: hasPrevious ? position : undefined, logs };
  });
}
