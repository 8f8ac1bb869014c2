import { ByteReader, toHex } from '../../encoding/bytes.ts';
import { erasuresTopic, recordMark } from '../../log/internal-topics.ts';
import { hashLength } from '../../merkle/tree-hash.ts';
import type { ErasedMessage } from '../node-api.ts';

/** The second byte of a record that erases messages. Other records of its topic have other values. */
export const erasureVersion = 1;

/** Returns the messages that a record erases; an empty list if the entry is not such a record. Throws `DecodeError`. */
export function erasedIn(topic: string, body: Uint8Array): ErasedMessage[] {
  if (topic !== erasuresTopic || body[0] !== recordMark || body[1] !== erasureVersion) return [];
  const reader = new ByteReader(body.subarray(2));
  const messages: ErasedMessage[] = [];
  while (reader.remaining > 0) {
    messages.push({ id: toHex(reader.bytes(hashLength)), topic: reader.utf8(reader.u8()) });
  }
  return messages;
}
