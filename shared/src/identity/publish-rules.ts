/**
 * What a caller may publish: anything with `messages:write`, and only what concerns itself with `messages:post`.
 * `messages:share` adds one thing to `messages:post`: the caller's keys are stored unchanged, so its messages replace
 * other authors' messages with the same key.
 */
import { hash } from 'node:crypto';
import type { Draft } from '../contracts/messages/message.ts';
import { isUserKey, userKey } from '../contracts/messages/user-key.ts';
import { isDeadLetterTopic } from '../contracts/queues/queue-headers.ts';
import { utf8Length } from '../encoding/bytes.ts';
import { GrapevineError } from '../errors/grapevine-error.ts';
import { entryLimits } from '../log/entry.ts';
import { isInternalTopic } from '../log/internal-topics.ts';
import type { Identity } from './identity.ts';
import { TopicAccess, topicAccess } from './topic-access.ts';

/** Headers with this prefix say when, to which group and in whose name a message is delivered. */
const reservedHeaderPrefix = 'grapevine-';
/** Bridges keep their positions and the name of the cluster in these topics. */
const bridgeTopicPrefix = 'bridge/';

/** Which message of a request an error is about. */
type AboutMessage = { readonly extensions: { readonly message: number } };

/**
 * Whether the caller may publish to `topic` as an end user. No pattern includes the topics whose messages Grapevine
 * itself acts on.
 */
export function mayPost(identity: Identity, topic: string): boolean {
  return topicAccess(identity, 'messages:post').allows(topic) && !isSystemTopic(topic);
}

/** Throws `FORBIDDEN` unless the caller may publish to `topic`. Signals and presence follow the same rule. */
export function requirePublisher(identity: Identity, topic: string): void {
  if (!mayWrite(identity, topic) && !mayPost(identity, topic)) throw forbiddenTopic(topic);
}

/**
 * Cached, because a node needs these topics for each message with an idempotency key, and sorting 200 patterns takes a
 * quarter of a millisecond.
 */
const knownUsable = new WeakMap<Identity, TopicAccess>();

/**
 * Returns the topics that the caller may read or publish to. If the caller reuses an idempotency key, the caller gets
 * the first message with that key only if that message is in one of these topics.
 */
export function usableTopics(identity: Identity): TopicAccess {
  return knownUsable.getOrInsertComputed(identity, () => {
    const scopes = ['messages:read', 'messages:write', 'messages:post'] as const;
    return new TopicAccess(scopes.flatMap((scope) => topicAccess(identity, scope).patterns));
  });
}

/**
 * Returns a message as it is stored for this caller. Throws `FORBIDDEN`, or `INVALID_ARGUMENT` if its key is too long
 * for an end user. The error has `index` as its extension `message`.
 */
export function draftAs(identity: Identity, draft: Draft, index: number): Draft {
  const { topic, key, headers } = draft;
  if (mayWrite(identity, topic)) return draft;
  const place = { extensions: { message: index } };
  if (!mayPost(identity, topic)) throw forbiddenTopic(topic, place);
  const reserved = Object.keys(headers).find((name) => name.startsWith(reservedHeaderPrefix));
  if (reserved !== undefined) {
    throw new GrapevineError('FORBIDDEN', `The header ${reserved} requires the scope messages:write.`, place);
  }
  const own = key === undefined ? draft : { ...draft, key: storedKey(identity, topic, key, place) };
  return own.idempotencyKey === undefined ? own : { ...own, idempotencyKey: digestOf(own) };
}

/** Whether the caller publishes `key` as an end user, and the key is stored unchanged, so that all authors share it. */
export function isSharedKey(identity: Identity, topic: string, key: string): boolean {
  const shares = topicAccess(identity, 'messages:share').allows(topic);
  return shares && !isUserKey(key) && !topicAccess(identity, 'messages:write').allows(topic);
}

/** Whether the caller's name is put before `key` when the caller publishes to `topic`. */
export function getsAuthor(identity: Identity, topic: string, key: string): boolean {
  return (
    !isUserKey(key) && !mayWrite(identity, topic) && mayPost(identity, topic) && !isSharedKey(identity, topic, key)
  );
}

function storedKey(identity: Identity, topic: string, key: string, place: AboutMessage): string {
  if (isSharedKey(identity, topic, key)) return key;
  const author = identity.subject;
  // A key that the caller has read from a message is already in the stored form.
  const stored = isUserKey(key) ? key : userKey(author, key);
  if (!stored.startsWith(userKey(author, ''))) {
    throw new GrapevineError('FORBIDDEN', `The key ${JSON.stringify(key)} belongs to another principal.`, place);
  }
  const bytes = utf8Length(stored);
  if (bytes <= entryLimits.key) return stored;
  const detail = `key: found ${bytes} bytes of UTF-8 together with its author's name, expected at most ${entryLimits.key}.`;
  throw new GrapevineError('INVALID_ARGUMENT', detail, place);
}

/**
 * Returns the idempotency key that is stored for an end user. If two nodes accept one key at the same moment, readers
 * can get both messages while a group gets only one of them. The stored key also covers the content, so the message
 * that the group misses is an exact duplicate.
 */
function digestOf({ idempotencyKey, topic, key, contentType, headers, body }: Draft): string {
  const sortedHeaders = Object.entries(headers).sort(([a], [b]) => (a < b ? -1 : 1));
  return hash('sha256', JSON.stringify([idempotencyKey, topic, key, contentType, sortedHeaders, body]), 'base64url');
}

function mayWrite(identity: Identity, topic: string): boolean {
  return topicAccess(identity, 'messages:write').allows(topic) && !isInternalTopic(topic);
}

function forbiddenTopic(topic: string, place?: AboutMessage): GrapevineError {
  const needed = isSystemTopic(topic) ? 'messages:write' : 'messages:write or messages:post';
  return new GrapevineError('FORBIDDEN', `This requires the scope ${needed} for the topic ${topic}.`, place);
}

function isSystemTopic(topic: string): boolean {
  return isInternalTopic(topic) || isDeadLetterTopic(topic) || topic.startsWith(bridgeTopicPrefix);
}
