/** Counts of the messages of a topic that a reader has not read. */
import { z } from 'zod';
import { GrapevineError } from '../../errors/grapevine-error.ts';
import { limits } from '../limits.ts';
import { requireCursor, requireToken } from '../positions/client-positions.ts';

export const messageCountSchema = z.object({
  count: z.int().min(0).max(limits.countedMessages),
  exact: z.boolean().describe('False if the node stopped counting, so that there can be more.'),
});
export type MessageCount = z.infer<typeof messageCountSchema>;

/** A count, with the number of messages that the node has examined. */
export const examinedCountSchema = messageCountSchema.extend({ examined: z.int().min(0) });
export type ExaminedCount = z.infer<typeof examinedCountSchema>;

/**
 * What the reader has read: everything up to the cursor `after`, or what the token `since` covers. Nothing if both are
 * absent.
 */
export interface ReaderPosition {
  readonly after?: string | undefined;
  readonly since?: string | undefined;
}

/**
 * Returns `position`. Throws `INVALID_CURSOR` for an invalid cursor or token, and `INVALID_ARGUMENT` if it has both.
 */
export function requirePosition({ after, since }: ReaderPosition): ReaderPosition {
  if (after !== undefined && since !== undefined) {
    throw new GrapevineError('INVALID_ARGUMENT', 'Expected after or since, found both.');
  }
  if (after !== undefined) requireCursor('after', after);
  if (since !== undefined) requireToken('since', since);
  return { after, since };
}
