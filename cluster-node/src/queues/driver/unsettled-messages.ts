import { setImmediate as nextTurn } from 'node:timers/promises';
import type { KeyValueReader } from '../../storage/store/key-value.ts';
import type { PostedMessage, TopicPlace } from '../../storage/views/postings.ts';
import type { GroupState } from '../core/group-state.ts';
import { startAfter, walkUnsettled } from './topic-walk.ts';

/** Messages to find before other work of the node continues: a few milliseconds. */
const sliceSize = 4_096;

/** The messages that a group has not settled, in topic order, from the disk. Any node can tell, not only the owner of the group. */
export async function* unsettledMessages(
  reader: KeyValueReader,
  state: GroupState,
  after?: TopicPlace,
): AsyncGenerator<PostedMessage> {
  let start = after ?? startAfter(reader, state.floor());
  while (start !== undefined) {
    const found: PostedMessage[] = [];
    for (const message of walkUnsettled(reader, state.rules.topics, start, (place) => state.settledUntil(place))) {
      if (found.push(message) === sliceSize) break;
    }
    yield* found;
    if (found.length < sliceSize) return;
    start = found.at(-1);
    await nextTurn();
  }
}
