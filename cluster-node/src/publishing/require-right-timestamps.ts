import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { hlcHexMs } from '@grapevine/shared/log/hlc.ts';
import type { PublishOutcome } from './publisher.ts';

/**
 * Throws `WRONG_DATE` if a new message has a timestamp before `earliestMs`. The error is final, because a retry would
 * be acknowledged as a duplicate of that message.
 */
export function requireRightTimestamps({ results }: PublishOutcome, earliestMs: number): void {
  if (results.every(({ duplicate, hlc }) => duplicate || hlcHexMs(hlc) >= earliestMs)) return;
  throw new GrapevineError('WRONG_DATE', 'This node stored the messages before it learnt that its clock is behind.');
}
