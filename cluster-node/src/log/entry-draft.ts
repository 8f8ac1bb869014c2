import type { Entry } from '@grapevine/shared/log/entry.ts';

/** A message that a client publishes, before it has a position in a log. */
export type EntryDraft = Omit<Entry, 'origin' | 'seq' | 'hlc'>;
