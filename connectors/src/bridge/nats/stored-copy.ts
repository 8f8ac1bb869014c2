import { hash } from 'node:crypto';
import type { Job } from '@grapevine/client/connect.ts';
import type { MsgHdrs } from '@nats-io/transport-node';
import { copyHeaders } from '../copied-headers.ts';
import { digestOf, repeatMs } from '../outgoing/copy-id.ts';

/** What tells a copy in a stream from others. */
export interface StoredCopy {
  readonly copyId: string;
  /** The subject with which the copy was published. The server may store the copy under another subject. */
  readonly subject: string;
  /** The id of the original. */
  readonly messageId: string;
  /** Empty in copies of release 0.2.0. */
  readonly digest: string;
  /** Empty in copies of releases up to 0.5.0, which every route treats as its copies. */
  readonly maker: string;
  readonly storedMs: number;
}

/** What a route knows of a copy before it is stored. */
export type CopyName = Pick<StoredCopy, 'copyId' | 'subject' | 'maker'>;

const separator = '+';

/**
 * Returns the values for `Nats-Msg-Id` that no route with another subject or other bodies has. The first value may
 * belong to an erased message with the same idempotency key. Each `round` has other values.
 */
export function natsIdsOf({ copyId, subject, maker }: CopyName, { id }: Job, round: number): readonly string[] {
  const variant = (...parts: readonly unknown[]): string =>
    copyId + separator + hash('sha256', JSON.stringify([round, ...parts])).slice(0, 16);
  return [variant(subject, maker), variant(subject, id, maker)];
}

/**
 * Returns undefined for a message of another program. `headersOf` may throw, as the library does for headers that it
 * cannot decode.
 */
export function copyIn(
  subject: string,
  headersOf: () => MsgHdrs | undefined,
  storedMs: number,
): StoredCopy | undefined {
  try {
    const headers = headersOf();
    const get = (name: string): string => headers?.get(name) ?? '';
    const [copyId] = get('Nats-Msg-Id').split(separator);
    const messageId = get(copyHeaders.id);
    const digest = get(copyHeaders.digest);
    const maker = get(copyHeaders.maker);
    if (!copyId || !messageId) return undefined;
    return { copyId, subject: get(copyHeaders.subject) || subject, messageId, digest, maker, storedMs };
  } catch {
    return undefined;
  }
}

/**
 * Whether a stored copy with the same copy id is a copy of this message. A copy that was stored before the message was
 * published qualifies only if the publish was a retry. Otherwise the copy belongs to an earlier message with the same
 * idempotency key, which has since been erased.
 */
export function isCopyOf(message: Job, { messageId, digest, storedMs }: StoredCopy): boolean {
  const laterMs = message.createdAt.getTime() - storedMs;
  return messageId === message.id || laterMs <= (digest === digestOf(message) ? repeatMs : 0);
}
