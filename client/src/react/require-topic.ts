/** Throws `TypeError` for a hook that was skipped, because it has nowhere to write. */
export function requireTopic(topic: string | undefined): string {
  if (!topic) throw new TypeError('This hook has no topic, so it cannot write.');
  return topic;
}
