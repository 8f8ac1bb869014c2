/**
 * The results of jobs are entries of an internal topic. A result's key is the id of its job, so the view of keys finds
 * the results.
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
