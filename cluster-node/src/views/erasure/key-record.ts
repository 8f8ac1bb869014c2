/**
 * The record that extends an erasure to all copies of its messages, including copies that the record's writer does not
 * have. The record names the messages' idempotency keys, by hash. It is in the topic of the erasures, and its body is
 * `0xff · 5 · JSON`. Nodes of release 0.7.0 skip it.
 */
import { fromHex, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { hlcFromHex, hlcToHex } from '@grapevine/shared/log/hlc.ts';
import { erasuresTopic, recordMark } from '@grapevine/shared/log/internal-topics.ts';
import { jsonOrUndefined } from '@grapevine/shared/node-calls/json-call.ts';
import { z } from 'zod';
import type { LocalEntry } from '../../log/archived-record.ts';
import type { EntryDraft } from '../../log/entry-draft.ts';
import type { SpentKey } from '../../store/indexes/spent-keys.ts';

/** The second byte of the record. The other records of its topic have 1 to 4 there. */
const kind = 5;

const hexBytes = z.codec(z.hex(), z.custom<Uint8Array>(), { decode: fromHex, encode: toHex });
const contentSchema = z.object({
  version: z.literal(1),
  erasedAtMs: z.int().nonnegative(),
  keys: z.array(
    z.object({
      id: z.string(),
      topic: z.string(),
      origin: z.string(),
      seq: z.int(),
      hlc: z.codec(z.hex().length(16), z.bigint(), { decode: hlcFromHex, encode: hlcToHex }),
      keyHash: hexBytes,
      target: hexBytes,
      version: z.int(),
    }),
  ),
});

export interface KeyErasure {
  readonly keys: readonly SpentKey[];
  /**
   * The wall-clock time of the erasure. The time of the entry can be far later: its node's clock may be ahead, and the
   * repair of a fork writes the record again.
   */
  readonly erasedAtMs: number;
}

export function keyRecord(requester: string, { keys, erasedAtMs }: KeyErasure): EntryDraft {
  const content = JSON.stringify(contentSchema.encode({ version: 1, erasedAtMs, keys: [...keys] }));
  const body = Buffer.concat([Uint8Array.of(recordMark, kind), Buffer.from(content)]);
  return { topic: erasuresTopic, author: requester, contentType: 'application/octet-stream', headers: {}, body };
}

/** Returns undefined if the entry is not such a record. */
export function keyErasureIn({ topic, body }: LocalEntry): KeyErasure | undefined {
  if (topic !== erasuresTopic || body?.[0] !== recordMark || body[1] !== kind) return undefined;
  return contentSchema.safeParse(jsonOrUndefined(new TextDecoder().decode(body.subarray(2)))).data;
}
