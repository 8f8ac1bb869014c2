import { type Revocation, revocationSchema } from '@grapevine/shared/contracts/edge/revocation.ts';
import { revocationsTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { LocalEntry } from '../../log/archived-record.ts';
import type { EntryDraft } from '../../log/entry-draft.ts';
import { jsonIn, jsonRecord } from './json-record.ts';

export function revocationRecord(requester: string, revocation: Revocation): EntryDraft {
  return jsonRecord(revocationsTopic, requester, revocation);
}

/** Returns the revocation in a record; undefined if the entry is not such a record. */
export function revocationIn(entry: Pick<LocalEntry, 'topic' | 'body'>): Revocation | undefined {
  return entry.topic === revocationsTopic ? revocationSchema.safeParse(jsonIn(entry)).data : undefined;
}
