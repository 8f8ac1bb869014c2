/**
 * Lists the locations (topics and streams) that a message has passed before it was copied here, separated by spaces. A
 * message is never copied back to one of these locations. The code calls a location a `place`, like the field in saved
 * positions.
 */
export const pathHeader = 'grapevine-path';

export function placesIn(headers: Readonly<Record<string, string>>): readonly string[] {
  return (headers[pathHeader] ?? '').split(/\s/).filter((place) => place !== '');
}

/** The name of a topic of this cluster in a path. */
export function placeOfTopic(cluster: string, topic: string): string {
  return `${cluster}/${topic}`;
}
