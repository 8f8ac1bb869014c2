/**
 * Which messages a subscriber wants. Permissions apply in addition: a topic that the subscriber may not read has no
 * messages.
 */
import { GrapevineError } from '../../errors/grapevine-error.ts';
import { isInternalTopic } from '../../log/internal-topics.ts';
import { parseInput } from '../input/parse.ts';
import {
  type Filterable,
  type MessageFilter,
  messageFilterSchema,
  normalFilter,
  passesFilter,
} from './message-filter.ts';
import { isPrefixPattern, matchesTopic, requireTopicPattern } from './topic-pattern.ts';

export const selectionLimits = {
  /** Names and patterns. A node compares every message that it reads for a subscriber with each name and pattern. */
  topics: 100,
  /**
   * The total characters of the topics, with commas between them. Percent-encoding can triple this length in the URL of
   * a request to a node.
   */
  topicsLength: 2_000,
} as const;

export interface Selection {
  /** At least one topic name, or prefix followed by `*`. Names and patterns can overlap; a message is selected once. */
  readonly topics: readonly string[];
  readonly filter?: MessageFilter | undefined;
}

/**
 * Checks what a client sent. Throws `INVALID_TOPIC` for a name or pattern, and `INVALID_ARGUMENT` for their number and
 * for the filter.
 */
export function parseSelection(names: readonly string[], filter?: unknown): Selection {
  const topics = [...new Set(names)].map(requireTopicPattern);
  if (topics.length === 0 || topics.length > selectionLimits.topics) {
    const detail = `topics: found ${topics.length}, expected at least 1 and at most ${selectionLimits.topics}.`;
    throw new GrapevineError('INVALID_ARGUMENT', detail);
  }
  const { length } = topics.join(',');
  if (length > selectionLimits.topicsLength) {
    const detail = `topics: found ${length} characters, expected at most ${selectionLimits.topicsLength}.`;
    throw new GrapevineError('INVALID_ARGUMENT', detail);
  }
  return { topics, filter: normalFilter(parseInput(messageFilterSchema.optional(), filter, 'filter')) };
}

/** No name or pattern selects the topics of the nodes. */
export function selectsTopic({ topics }: Selection, topic: string): boolean {
  return topics.some((pattern) => matchesTopic(pattern, topic)) && !isInternalTopic(topic);
}

export function selects(selection: Selection, message: Filterable & { readonly topic: string }): boolean {
  return selectsTopic(selection, message.topic) && passesFilter(selection.filter, message);
}

/** Returns the topics of a selection without patterns; undefined if it has a pattern. */
export function namedTopics({ topics }: Selection): readonly string[] | undefined {
  return topics.some(isPrefixPattern) ? undefined : topics;
}

/** Returns a selection as parameters of a node's `sync`, where an empty list of topics means all topics. */
export function syncQueryOf({ topics, filter }: Selection): { topics: string[]; filter: string | undefined } {
  return { topics: topics.includes('*') ? [] : [...topics], filter: filter && JSON.stringify(filter) };
}
