/** Internal records whose body is `0xff · version u8 = 1 · JSON`. */
import { recordMark } from '@grapevine/shared/log/internal-topics.ts';
import { jsonOrUndefined } from '@grapevine/shared/node-calls/json-call.ts';
import type { LocalEntry } from '../../log/archived-record.ts';
import type { EntryDraft } from '../../log/entry-draft.ts';

const version = 1;
const headerBytes = 2;

export function jsonRecord(topic: string, author: string, value: object): EntryDraft {
  const content = new TextEncoder().encode(JSON.stringify(value));
  const body = new Uint8Array(headerBytes + content.length);
  body.set([recordMark, version]);
  body.set(content, headerBytes);
  return { topic, author, contentType: 'application/octet-stream', headers: {}, body };
}

/** Returns the value in a record; undefined if the entry is not such a record. */
export function jsonIn({ body }: Pick<LocalEntry, 'body'>): unknown {
  if (body?.[0] !== recordMark || body[1] !== version) return undefined;
  return jsonOrUndefined(new TextDecoder().decode(body.subarray(headerBytes)));
}
