/**
 * A failed attempt with its stack trace, as the body of an entry among the results:
 *
 * ```
 * 0xff · 0x81 · group u8 length + ASCII · epoch u48 · counter u48 · attempt u16
 *      · worker u16 length + UTF-8 · reason u16 length + UTF-8 · stack in UTF-8, to the end
 * ```
 *
 * The key of the entry names the job. Results have their version in the second byte, so their readers skip these
 * records.
 */
import { ByteReader, ByteWriter } from '@grapevine/shared/encoding/bytes.ts';
import { entryLimits } from '@grapevine/shared/log/entry.ts';
import { recordMark } from '@grapevine/shared/log/internal-topics.ts';
import type { Token } from '../../core/records/records.ts';

export interface StackRecord {
  readonly group: string;
  /** The token of the delivery that failed. */
  readonly token: Token;
  readonly attempt: number;
  readonly worker: string;
  readonly reason: string;
  readonly stack: string;
}

const kind = 0x81;

// One writer is enough for all calls, because encoding is synchronous.
const writer = new ByteWriter(entryLimits.body);

export function encodeStack({ group, token, attempt, worker, reason, stack }: StackRecord): Uint8Array {
  writer.reset();
  writer.u8(recordMark);
  writer.u8(kind);
  writer.text8(group);
  writer.u48(token.epoch);
  writer.u48(token.counter);
  writer.u16(attempt);
  writer.text16(worker);
  writer.text16(reason.toWellFormed());
  writer.utf8(stack.toWellFormed());
  return writer.finishPooled();
}

/** Returns undefined if the body is something else, such as a result. */
export function decodeStack(body: Uint8Array): StackRecord | undefined {
  if (body[0] !== recordMark || body[1] !== kind) return undefined;
  const reader = new ByteReader(body.subarray(2));
  const group = reader.utf8(reader.u8());
  const token = { epoch: reader.u48(), counter: reader.u48() };
  const attempt = reader.u16();
  const worker = reader.utf8(reader.u16());
  const reason = reader.utf8(reader.u16());
  return { group, token, attempt, worker, reason, stack: reader.utf8(reader.remaining) };
}
