import { z } from 'zod';
import { GrapevineError } from '../../errors/grapevine-error.ts';
import { entryLimits } from '../../log/entry.ts';
import { isInternalTopic } from '../../log/internal-topics.ts';
import { topicName, topicNameOr, topicRule } from '../../log/topic-syntax.ts';
import { expected } from '../input/expected.ts';

export const longestTopicName = entryLimits.topic;

export const topicNameSchema = z.string().regex(topicName, expected(topicRule));

/** Returns `name` if it is allowed. Throws `INVALID_TOPIC` otherwise. */
export function requireTopicName(name: string): string {
  if (topicName.test(name)) return name;
  const found = name.length > longestTopicName ? `${name.length} characters` : JSON.stringify(name);
  throw new GrapevineError('INVALID_TOPIC', `Expected ${topicRule}, found ${found}.`);
}

/**
 * A topic as one decoded path segment. URL parsers remove the segments `.` and `..`, even if they are percent-encoded,
 * so the topics with these names get a tilde in front, which topic names cannot contain.
 */
export const topicPathSegmentSchema = z
  .string()
  .regex(topicNameOr('dots'), expected(`${topicRule}, or ~. and ~.. for the topics . and ..`));

/** Returns the percent-encoded path segment of a topic or pattern. */
export function topicPathSegment(name: string): string {
  return name === '.' || name === '..' ? `~${name}` : encodeURIComponent(name);
}

/** Returns the topic of a decoded path segment. Throws `INVALID_TOPIC` if the segment is not a valid topic. */
export function topicOfSegment(segment: string): string {
  return requireTopicName(nameInSegment(segment));
}

/** Returns the topic or pattern in a decoded path segment, without checking it. */
export function nameInSegment(segment: string): string {
  return segment === '~.' || segment === '~..' ? segment.slice(1) : segment;
}

/** Topics that workers can read: all except the nodes' internal topics. */
export const readableTopicSchema = topicNameSchema.refine(
  (name) => !isInternalTopic(name),
  expected('a name that does not start with .grapevine/'),
);
