import { z } from 'zod';
import { GrapevineError } from '../../errors/grapevine-error.ts';
import { longestTopicName, topicNameOr, topicRule } from '../../log/topic-syntax.ts';
import { expected } from '../input/expected.ts';

const topicPattern = topicNameOr('prefix');

/** Selects topics: a topic name, or a prefix followed by `*`. `*` alone matches every topic. */
export const topicPatternSchema = z.string().regex(topicPattern, expected('a topic name, or a prefix followed by *'));

/** A pattern as one decoded path segment; see `topicPathSegmentSchema`. */
export const patternSegmentSchema = z.string().regex(topicNameOr('prefix', 'dots'));

/** Returns `text` if it is a topic name or a pattern. Throws `INVALID_TOPIC` otherwise. */
export function requireTopicPattern(text: string): string {
  if (topicPattern.test(text)) return text;
  const found = text.length > longestTopicName ? `${text.length} characters` : JSON.stringify(text);
  throw new GrapevineError('INVALID_TOPIC', `Expected ${topicRule}, or a prefix followed by *, found ${found}.`);
}

/** Topic names cannot contain `*`. */
export function isPrefixPattern(pattern: string): boolean {
  return pattern.endsWith('*');
}

export function matchesTopic(pattern: string, topic: string): boolean {
  return isPrefixPattern(pattern) ? topic.startsWith(pattern.slice(0, -1)) : topic === pattern;
}
