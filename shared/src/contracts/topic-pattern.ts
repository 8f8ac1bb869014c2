import { z } from 'zod';
import { topicNameOr } from '../log/topic-syntax.ts';
import { expected } from './expected.ts';

/** Selects topics: a topic name, or a prefix followed by `*`. `*` alone matches every topic. */
export const topicPatternSchema = z
  .string()
  .regex(topicNameOr('prefix'), expected('a topic name, or a prefix followed by *'));

/** A pattern as one decoded path segment; see `topicSegmentSchema`. */
export const patternSegmentSchema = z.string().regex(topicNameOr('prefix', 'dots'));

export function matchesTopic(pattern: string, topic: string): boolean {
  return pattern.endsWith('*') ? topic.startsWith(pattern.slice(0, -1)) : topic === pattern;
}
