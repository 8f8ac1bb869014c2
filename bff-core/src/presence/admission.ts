import { isDeeperThan } from '@grapevine/shared/contracts/input/json-depth.ts';
import { requireTopicName } from '@grapevine/shared/contracts/messages/topic-name.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { requirePublisher } from '@grapevine/shared/identity/publish-rules.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { z } from 'zod';

/**
 * Levels of arrays and objects in a body or state. Decoders of protobuf take about 100 levels, and need two or three
 * per level of JSON.
 */
const maxDepth = 16;

/** Tells the connections or devices of one principal apart. */
export const sessionSchema = z.string().regex(/^[\w-]{1,64}$/, 'expected 1 to 64 of A-Z a-z 0-9 _ -');

/** Throws `INVALID_TOPIC`, or `FORBIDDEN` unless the caller may publish to the topic. */
export function requireSender(identity: Identity, topic: string): void {
  requireTopicName(topic);
  requirePublisher(identity, topic);
}

/** Throws `INVALID_TOPIC`, or `FORBIDDEN` unless the caller may read the topic. */
export function requireReader(identity: Identity, topic: string): void {
  requireTopicName(topic);
  if (topicAccess(identity, 'messages:read').allows(topic)) return;
  throw new GrapevineError('FORBIDDEN', `This requires the scope messages:read for the topic ${topic}.`);
}

/** Returns the JSON of a body or state. Throws `INVALID_ARGUMENT` and `PAYLOAD_TOO_LARGE`. */
export function jsonWithin(maxBytes: number, value: unknown, name: string): string {
  if (isDeeperThan(maxDepth, value)) {
    throw new GrapevineError('INVALID_ARGUMENT', `${name}: expected at most ${maxDepth} levels of arrays and objects.`);
  }
  const text = JSON.stringify(value ?? null);
  const bytes = Buffer.byteLength(text);
  if (bytes <= maxBytes) return text;
  throw new GrapevineError('PAYLOAD_TOO_LARGE', `${name}: expected at most ${maxBytes} bytes of JSON, found ${bytes}.`);
}
