import type { LocalEntry } from '../../log/archived-record.ts';

/** Whether the author has marked a message as a new text for the earlier messages of its key, as `useMessages` does. */
export function isEdit({ headers }: LocalEntry): boolean {
  return headers['edit-of'] !== undefined;
}
