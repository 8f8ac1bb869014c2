/**
 * The result of a job as the body of an entry:
 *
 * ```
 * 0xff · version u8 = 1 · group u8 length + ASCII · epoch u48 · counter u48
 *      · state u8 (0: done, 1: dead, 2: cancelled) · attempts u16
 *      · reason u16 length + UTF-8 · value in UTF-8, to the end
 * ```
 *
 * An empty reason or value stands for none. The key of the entry names the job. Stack traces are in the same topic,
 * with 0x81 in place of the version.
 */
import { ByteReader, ByteWriter } from '@grapevine/shared/encoding/bytes.ts';
import { entryLimits } from '@grapevine/shared/log/entry.ts';
import { recordMark } from '@grapevine/shared/log/internal-topics.ts';
import type { LogPosition } from '../../../log/log-position.ts';
import type { JobResult } from '../jobs/job-result.ts';

const version = 1;
const states = ['done', 'dead', 'cancelled'] as const;

// One writer is enough for all calls, because encoding is synchronous.
const writer = new ByteWriter(entryLimits.body);

export function encodeResult({ group, token, state, attempts, reason = '', value = '' }: JobResult): Uint8Array {
  writer.reset();
  writer.u8(recordMark);
  writer.u8(version);
  writer.text8(group);
  writer.u48(token.epoch);
  writer.u48(token.counter);
  writer.u8(states.indexOf(state));
  writer.u16(attempts);
  writer.text16(reason);
  writer.utf8(value);
  return writer.finishPooled();
}

/** Returns undefined if the body is no result that this release knows. */
export function decodeResult({ origin, seq }: LogPosition, body: Uint8Array): JobResult | undefined {
  if (body[0] !== recordMark || body[1] !== version) return undefined;
  const reader = new ByteReader(body.subarray(2));
  const group = reader.utf8(reader.u8());
  const token = { epoch: reader.u48(), counter: reader.u48() };
  const state = states[reader.u8()];
  const attempts = reader.u16();
  const reason = reader.utf8(reader.u16()) || undefined;
  const value = reader.utf8(reader.remaining) || undefined;
  return state && { kind: 'result', group, origin, seq, token, state, attempts, value, reason };
}
