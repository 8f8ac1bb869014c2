import type { Publication } from '@grapevine/client/connect.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { longestTopicName } from '@grapevine/shared/contracts/messages/topic-name.ts';
import {
  deadLetterHeaders,
  deadLetterTopic,
  deadOriginHeader,
  timeHeaders,
} from '@grapevine/shared/contracts/queues/queue-headers.ts';
import type { Draft } from './incoming-drafts.ts';

/** `json` or `empty` if the dead letter does not have the form of the message. */
const formHeader = 'grapevine-dead-form';
/** The API's limit for the value of a header, in bytes. Only origins in ASCII can reach it. */
const maxOriginLength = 1_024;

/**
 * Returns the dead letter for a message of an incoming route, in forms to try in turn: as the message is, as JSON with
 * all its parts, and without content. The cluster accepts the last form for every message. `route`: `bridge/NAME`.
 */
export function deadLetterForms(route: string, draft: Draft, reason: string): readonly Publication[] {
  const { topic, idempotencyKey, ...content } = draft.original ?? draft.publication;
  const about = {
    [deadLetterHeaders.group]: route,
    [deadLetterHeaders.topic]: topic.slice(0, longestTopicName).toWellFormed(),
    [deadLetterHeaders.reason]: reason.slice(0, limits.failureReason).toWellFormed(),
    [deadLetterHeaders.attempts]: '1',
    [deadOriginHeader]: draft.origin.slice(-maxOriginLength),
  };
  const letter = { topic: deadLetterTopic(route), idempotencyKey: `${idempotencyKey}:dead` };
  const own = Object.entries(content.headers ?? {}).filter(([name]) => !timeHeaders.includes(name));
  return [
    { ...content, ...letter, headers: { ...Object.fromEntries(own), ...about } },
    { ...letter, body: content, headers: { ...about, [formHeader]: 'json' } },
    { ...letter, body: '', headers: { ...about, [formHeader]: 'empty' } },
  ];
}
