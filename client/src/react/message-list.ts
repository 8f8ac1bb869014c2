/** Turns the history of a topic and the content of an outbox into the list that a page shows. */

import type { GrapevineError, Message, UnsentMessage } from '../connect.ts';

/** The header by which a stored message is recognised as one that waited in the outbox. It repeats the idempotency key, which readers do not get. */
export const writeHeader = 'write-id';
/** The header of an edit, with the time of the first version in ISO 8601. It keeps the message in its place when that version is not loaded. */
export const writtenHeader = 'written-at';

/** The newest version of a message. */
export interface ListedMessage<Body = unknown> extends Message<Body> {
  /** When its first version was stored. */
  readonly writtenAt: Date;
  readonly isEdited: boolean;
  /** Whether `body` is that of an edit which is still in the outbox. */
  readonly isWaiting: boolean;
}

export interface WaitingMessage<Body = unknown> extends UnsentMessage<Body> {
  /** Why it was refused. It is then no longer in the outbox. */
  readonly error?: GrapevineError | undefined;
}

export interface MessageList<Body> {
  /** In the order in which they were written. */
  readonly messages: readonly ListedMessage<Body>[];
  /** New messages that are not stored yet, and writes that were refused. */
  readonly waiting: readonly WaitingMessage<Body>[];
}

/** `versions` are in the order of their pages and arrival. Messages that were written before `fromMs` are left out: they belong to older pages. */
export function listOf<Body>(
  versions: readonly Message<Body>[],
  unsent: readonly WaitingMessage<Body>[],
  fromMs: number,
): MessageList<Body> {
  const newest = new Map<string, ListedMessage<Body>>();
  for (const version of [...versions].sort((a, b) => +a.createdAt - +b.createdAt)) {
    const name = version.key === undefined ? `id ${version.id}` : `key ${version.key}`;
    const earlier = newest.get(name)?.writtenAt;
    const claimedMs = Date.parse(version.headers[writtenHeader] ?? '');
    const first = earlier ?? (claimedMs <= +version.createdAt ? new Date(claimedMs) : undefined);
    const writtenAt = first ?? version.createdAt;
    if (version.endsKey) newest.delete(name);
    else newest.set(name, { ...version, writtenAt, isEdited: first !== undefined, isWaiting: false });
  }
  const waiting: WaitingMessage<Body>[] = [];
  for (const write of unsent) {
    const name = `key ${write.key}`;
    const edited = newest.get(name);
    if (write.error !== undefined || write.headers[writtenHeader] === undefined) waiting.push(write);
    else if (edited !== undefined) newest.set(name, withEdit(edited, write));
  }
  const messages = [...newest.values()].filter(({ writtenAt }) => +writtenAt >= fromMs);
  return { messages: messages.sort((a, b) => +a.writtenAt - +b.writtenAt), waiting };
}

function withEdit<Body>(message: ListedMessage<Body>, edit: UnsentMessage<Body>): ListedMessage<Body> {
  const { bytes: _bytes, ...rest } = message;
  const { body, bytes, contentType, headers } = edit;
  return { ...rest, body, ...(bytes && { bytes }), contentType, headers, isEdited: true, isWaiting: true };
}
