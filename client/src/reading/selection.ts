import type { MessageFilter } from '../message-filter.ts';

/** A topic, a prefix followed by `*`, or up to 100 of these. Only topics that the client may read have messages. */
export type Topics = string | readonly string[];

/** Two forms of one GraphQL subscription. Servers of release 0.2.0 know only the first. */
export interface SelectionQueries {
  /** With the variable `topic`. */
  readonly ofTopic: string;
  /** With the variables `topics` and `filter`. */
  readonly ofSelection: string;
}

export function selectionRequest(
  { ofTopic, ofSelection }: SelectionQueries,
  topics: readonly string[],
  filter: MessageFilter | undefined,
): { readonly query: string; readonly variables: object } {
  if (topics.length === 1 && filter === undefined) return { query: ofTopic, variables: { topic: topics[0] } };
  return { query: ofSelection, variables: { topics, filter } };
}

/**
 * Returns a topic name for reading the present position. The token of any page covers all topics, even if its own has
 * no messages.
 */
export function anyTopicOf([first = '*']: readonly string[]): string {
  return String(first).replace(/\*$/, '-');
}
