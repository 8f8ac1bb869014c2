import type { Draft } from '@grapevine/shared/contracts/messages/message.ts';
import { writtenKey } from '@grapevine/shared/contracts/messages/user-key.ts';
import {
  deadLetterTopic,
  groupHeader,
  jobAuthorHeader,
  jobKeyHeader,
  redrivenCopy,
  redrivenLetterId,
} from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import type { Bodies } from '../archive/bodies.ts';
import type { CompleteEntry } from '../views/stored-entry.ts';
import type { Views } from '../views/views.ts';

interface Stored {
  readonly views: Pick<Views, 'message'>;
  readonly bodies: Pick<Bodies, 'complete'>;
}

export function namesJobAuthor({ headers }: Draft): boolean {
  return headers[jobAuthorHeader] !== undefined;
}

/**
 * Removes `grapevine-job-author` unless the caller may read and work on the dead letters of the group that the message
 * names. Call it before `withoutFalseAuthor`, which would tell the caller about these letters.
 */
export function withoutForbiddenAuthor(identity: Identity, message: Draft): Draft {
  if (!namesJobAuthor(message)) return message;
  const group = message.headers[groupHeader];
  const mayRedrive =
    group !== undefined &&
    (['messages:read', 'queues:work'] as const).every((scope) =>
      topicAccess(identity, scope).allows(deadLetterTopic(group)),
    );
  return mayRedrive ? message : withoutAuthor(message);
}

/**
 * Removes `grapevine-job-author` unless the message is the unchanged copy of a dead letter of its group. A false header
 * is not an error, because workers and bridges publish messages with the headers of other messages. Throws `NOT_FOUND`
 * if this node has no such dead letter.
 */
export async function withoutFalseAuthor({ views, bodies }: Stored, message: Draft): Promise<Draft> {
  if (!namesJobAuthor(message)) return message;
  const id = redrivenLetterId(message.idempotencyKey);
  const group = message.headers[groupHeader];
  if (id === undefined || group === undefined || message.key !== undefined) return withoutAuthor(message);
  const stored = views.message(id);
  // A message of another topic has to look like a missing message, because the caller may be unable to read it.
  const [letter] = stored?.entry.topic === deadLetterTopic(group) ? await bodies.complete([stored]) : [];
  if (letter === undefined) {
    throw new GrapevineError('NOT_FOUND', `The dead letter ${id} was erased, or has not reached this node yet.`);
  }
  return isCopy(message, group, letter) ? message : withoutAuthor(message);
}

function isCopy(message: Draft, group: string, { entry }: CompleteEntry): boolean {
  const { topic, headers } = redrivenCopy(group, entry);
  const hasHeader = ([name, value]: readonly [string, string]): boolean =>
    message.headers[name] === value ||
    // The job's key may also be in the form that `writtenKey` returns. If the group that reads the dead letters is
    // ordered across authors, its workers get the key in that form.
    (name === jobKeyHeader && message.headers[name] === writtenKey(value));
  return (
    message.topic === topic &&
    message.contentType === entry.contentType &&
    Object.keys(message.headers).length === Object.keys(headers).length &&
    Object.entries(headers).every(hasHeader) &&
    Buffer.from(message.body).equals(entry.body)
  );
}

function withoutAuthor(message: Draft): Draft {
  const { [jobAuthorHeader]: _author, ...headers } = message.headers;
  return { ...message, headers };
}
