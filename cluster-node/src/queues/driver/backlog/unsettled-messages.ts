import { setImmediate as nextTurn } from 'node:timers/promises';
import type { MessageFilter } from '@grapevine/shared/contracts/messages/message-filter.ts';
import { Turns } from '@grapevine/shared/resilience/turns.ts';
import { unlessCorrupted } from '../../../store/corruption.ts';
import type { KeyValueReader } from '../../../store/key-value.ts';
import { entryReader } from '../../../store/stored-log.ts';
import type { OrderPosition, PostedMessage } from '../../../views/postings.ts';
import type { GroupState } from '../../core/groups/group-state.ts';
import { isSkippedBy } from '../../core/groups/job-filter.ts';
import { startAfter, walkUnsettled } from '../reading/topic-walk.ts';

/** Messages to find before other work of the node continues: a few milliseconds. */
const sliceSize = 4_096;
/** A filter needs the message itself instead of its posting, which takes about this many times as long. */
const filterCost = 16;
/**
 * Messages that one walk compares with a filter, in about a second of CPU time. Later messages are treated as waiting,
 * so that a report comes in time.
 */
const maxFiltered = 50_000;
/**
 * Lets one walk continue in each turn of the event loop, which all walks of a process share. Otherwise every step of
 * another request would wait for a slice of each walk.
 */
const slices = new Turns(1);

export interface UnsettledMessage extends PostedMessage {
  /**
   * The filter of the group skips this message, so the message waits for nothing. The owner settles it when a worker
   * asks for jobs.
   */
  readonly isSkipped?: boolean;
}

/** Returns how long it takes to find a message of this group, compared with a group without a filter. */
export function costPerMessage({ rules }: GroupState): number {
  return rules.filter === undefined ? 1 : filterCost;
}

/**
 * The messages that a group has not settled, in topic order, from the disk. Any node can tell, not only the owner of
 * the group.
 */
export async function* unsettledMessages(
  reader: KeyValueReader,
  state: GroupState,
  after?: OrderPosition,
): AsyncGenerator<UnsettledMessage> {
  let start = after ?? startAfter(reader, state.floor());
  for (let walked = 0; start !== undefined;) {
    const { topics } = state.rules;
    const filter = walked < maxFiltered ? state.rules.filter : undefined;
    const size = filter === undefined ? sliceSize : sliceSize / filterCost;
    const found = walkUnsettled(reader, topics, start, (position) => state.settledUntil(position))
      .take(size)
      .toArray();
    yield* filter === undefined ? found : withSkips(reader, filter, found);
    if (found.length < size) return;
    walked += size;
    start = found.at(-1);
    await slices.run('all walks', () => nextTurn());
  }
}

/** A corrupted message is not skipped, because it may pass the filter. */
function withSkips(
  reader: KeyValueReader,
  filter: MessageFilter,
  messages: readonly PostedMessage[],
): UnsettledMessage[] {
  const read = entryReader(reader);
  return messages.map((message) => {
    const entry = unlessCorrupted(() => read(message));
    return { ...message, isSkipped: entry !== undefined && isSkippedBy(filter, entry) };
  });
}
