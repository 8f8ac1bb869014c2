import type { Draft } from '@grapevine/shared/contracts/messages/message.ts';
import { jobAuthorHeader, jobAuthorOf, redrivenLetterId } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Bodies } from '../storage/archive/bodies.ts';
import type { Views } from '../storage/views/views.ts';

interface Stored {
  readonly views: Pick<Views, 'message'>;
  readonly bodies: Pick<Bodies, 'complete'>;
}

export function namesJobAuthor({ headers }: Draft): boolean {
  return headers[jobAuthorHeader] !== undefined;
}

/**
 * Removes `grapevine-job-author` unless the message is a redriven dead letter, with the text of that author. It is no
 * error, because workers and bridges publish messages with the headers of others. Throws `NOT_FOUND` if this node lacks
 * the dead letter.
 */
export async function withoutFalseAuthor({ views, bodies }: Stored, message: Draft): Promise<Draft> {
  const { [jobAuthorHeader]: claimed, ...headers } = message.headers;
  if (claimed === undefined) return message;
  const id = redrivenLetterId(message.idempotencyKey);
  if (id === undefined) return { ...message, headers };
  const stored = views.message(id);
  const [letter] = stored === undefined ? [] : await bodies.complete([stored]);
  if (letter === undefined) {
    throw new GrapevineError('NOT_FOUND', `The dead letter ${id} was erased, or has not reached this node yet.`);
  }
  const isCopy = jobAuthorOf(letter.entry) === claimed && Buffer.from(message.body).equals(letter.entry.body);
  return isCopy ? message : { ...message, headers };
}
