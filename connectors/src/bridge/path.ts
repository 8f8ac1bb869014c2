/**
 * Names the places in which a message was before it was copied to this one, separated by spaces. A message is never
 * copied to a place where it was.
 */
export const pathHeader = 'grapevine-path';

export function placesIn(headers: Readonly<Record<string, string>>): readonly string[] {
  return (headers[pathHeader] ?? '').split(/\s/).filter((place) => place !== '');
}

/** The name of a topic of this cluster in a path. */
export function placeOfTopic(cluster: string, topic: string): string {
  return `${cluster}/${topic}`;
}
