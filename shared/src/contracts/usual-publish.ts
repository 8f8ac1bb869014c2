import { entryLimits, textProblem } from '../log/entry.ts';
import { limits } from './limits.ts';
import { defaultContentType } from './media-type.ts';
import { type Draft, defaultTimeoutMs, type PublishRequest } from './node-api.ts';
import { isTopicName } from './topic-name.ts';

const names: ReadonlySet<string> = new Set(['topic', 'body', 'contentType', 'key', 'headers', 'idempotencyKey']);

/**
 * Returns the publish request in parsed JSON if it is valid and its messages have neither headers nor a special content type. Returns undefined for
 * any other value, which `publishRequestSchema` has to decode. The schema takes several times as long.
 */
export function usualPublish(value: unknown): PublishRequest | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  const { messages, acks = 1, timeoutMs = defaultTimeoutMs } = value as Readonly<Record<string, unknown>>;
  if (!Array.isArray(messages) || messages.length === 0 || messages.length > limits.publishBatch) return undefined;
  if (!isWhole(acks, 1, limits.acks) || !isWhole(timeoutMs, 0, limits.waitMs)) return undefined;
  for (const name in value) if (name !== 'messages' && name !== 'acks' && name !== 'timeoutMs') return undefined;
  const drafts: Draft[] = [];
  for (const message of messages) {
    const draft = draftOf(message);
    if (draft === undefined) return undefined;
    drafts.push(draft);
  }
  return { messages: drafts, acks, timeoutMs };
}

function draftOf(value: unknown): Draft | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  for (const name in value) if (!names.has(name)) return undefined;
  const message = value as Readonly<Record<string, unknown>>;
  const { topic, body, contentType = defaultContentType, headers, key, idempotencyKey } = message;
  if (typeof topic !== 'string' || !isTopicName(topic) || contentType !== defaultContentType) return undefined;
  if (typeof body !== 'string' || !body.isWellFormed() || !isEmpty(headers)) return undefined;
  const draft: Draft = { topic, body, contentType: defaultContentType, headers: {} };
  if (key !== undefined) {
    if (!isText(key, entryLimits.key)) return undefined;
    draft.key = key;
  }
  if (idempotencyKey !== undefined) {
    if (!isText(idempotencyKey, entryLimits.idempotencyKey)) return undefined;
    draft.idempotencyKey = idempotencyKey;
  }
  return draft;
}

function isWhole(value: unknown, min: number, max: number): value is number {
  return Number.isInteger(value) && (value as number) >= min && (value as number) <= max;
}

function isText(value: unknown, maxBytes: number): value is string {
  return typeof value === 'string' && textProblem(value, 1, maxBytes) === undefined;
}

function isEmpty(headers: unknown): boolean {
  if (headers === undefined) return true;
  if (typeof headers !== 'object' || headers === null || Array.isArray(headers)) return false;
  return Object.keys(headers).length === 0;
}
