/**
 * The results of jobs are entries of an internal topic. Their key is the id of their job, so the view of keys finds
 * them.
 */
import { resultsTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import type { PostedMessage } from '../postings.ts';
import { keyOfTopic } from '../state-records.ts';
import { walkKey } from '../topic-state.ts';

/**
 * Returns where the results of the message `id` are, for all groups, newest first. Only the newest result is cheap to
 * find. Throws `DataCorruption`.
 */
export function resultPositions(reader: KeyValueReader, id: string): Iterable<PostedMessage> {
  return walkKey(reader, keyOfTopic(resultsTopic, id), { forward: false });
}
