/**
 * A plan as the body of an entry:
 *
 * ```
 * 0xff · version u8 = 1 · slot u8 · epoch u48 · number u48 · validMs u32 · to the end: (length u32 · entry)
 * ```
 *
 * Each message is encoded as an entry whose origin, sequence number and clock value are zero. A renewable plan has the
 * header `role`, and a renewal has the version 2.
 */
import { ByteReader, ByteWriter } from '@grapevine/shared/encoding/bytes.ts';
import { decodeEntry, encodeEntry, entryLimits } from '@grapevine/shared/log/entry.ts';
import { plansTopic, recordMark } from '@grapevine/shared/log/internal-topics.ts';
import type { LocalEntry } from '../../../log/archived-record.ts';
import type { EntryDraft } from '../../../log/entry-draft.ts';
import { unlessMalformed } from '../../../log/unless-malformed.ts';
import type { Plan, StoredPlan } from './plan.ts';

const versions = { plan: 1, renewal: 2 } as const;
const headerBytes = 19;
const noPosition = { origin: '0'.repeat(32), seq: 0, hlc: 0n };

/** The most `estimatedBytes` of all messages in one plan. */
export const maxPlannedBytes = entryLimits.body - headerBytes;

// One writer is enough for all calls, because encoding is synchronous.
const writer = new ByteWriter(entryLimits.body);

/** Returns the record with which the node `name` writes a plan. */
export function planDraft({ slot, epoch, number, validMs, messages, role }: Plan, name: string): EntryDraft {
  writer.reset();
  writer.u8(recordMark);
  writer.u8(role === 'renewal' ? versions.renewal : versions.plan);
  writer.u8(slot);
  writer.u48(epoch);
  writer.u48(number);
  writer.u32(validMs);
  for (const message of messages) {
    const bytes = encodeEntry({ ...message, ...noPosition });
    writer.u32(bytes.length);
    writer.bytes(bytes);
  }
  const body = writer.finishPooled();
  const headers = role === 'renewable' ? { role } : {};
  return { topic: plansTopic, author: `node:${name}`, contentType: 'application/octet-stream', headers, body };
}

/** Returns the plan in an entry; undefined if the entry has no plan that this release knows. */
export function planIn({ topic, hlc, headers, body }: LocalEntry): StoredPlan | undefined {
  if (topic !== plansTopic || body?.[0] !== recordMark) return undefined;
  if (body[1] !== versions.plan && body[1] !== versions.renewal) return undefined;
  // A view would keep the whole segment in memory.
  const reader = new ByteReader(new Uint8Array(body.subarray(2)));
  return unlessMalformed(() => {
    const slot = reader.u8();
    const epoch = reader.u48();
    const number = reader.u48();
    const validMs = reader.u32();
    const messages: EntryDraft[] = [];
    while (reader.remaining > 0) {
      const { origin: _origin, seq: _seq, hlc: _hlc, ...message } = decodeEntry(reader.bytes(reader.u32()));
      messages.push(message);
    }
    const plan = { slot, epoch, number, validMs, hlc, messages };
    if (body[1] === versions.renewal) return { ...plan, role: 'renewal' };
    return headers['role'] === 'renewable' ? { ...plan, role: 'renewable' } : plan;
  });
}
