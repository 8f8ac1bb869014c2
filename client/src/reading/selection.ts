/** A topic, a prefix followed by `*`, or up to 100 of these. Only topics that the client may read have messages. */
export type Topics = string | readonly string[];

/**
 * Returns a topic name for reading the present position. The token of any page covers all topics, even if the page's
 * topic has no messages.
 */
export function anyTopicOf([first = '*']: readonly string[]): string {
  return String(first).replace(/\*$/, '-');
}

export function isSelected(topic: string, topics: readonly string[]): boolean {
  return topics
    .map(String)
    .some((one) => (one.endsWith('*') ? `${topic}`.startsWith(one.slice(0, -1)) : one === topic));
}
