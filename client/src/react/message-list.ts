/** Turns the history of a topic and the waiting writes into the list that a page shows. */

import type { GrapevineError, Message, UnsentMessage } from '../connect.ts';

/**
 * The header by which a stored message is recognised as one that was shown while it waited. It repeats the idempotency
 * key, which readers do not get.
 */
export const writeHeader = 'write-id';
/**
 * The header of an edit, with the time of the first version in ISO 8601. It only tells readers that the first version
 * is in an older page. Authors choose the value, so the value never decides the time or the position of a message.
 */
export const editHeader = 'edit-of';

/** The newest version of a message. */
export interface ListedMessage<Body = unknown> extends Message<Body> {
  /** When a node stored its first version. */
  readonly writtenAt: Date;
  readonly isEdited: boolean;
  /** Whether `body` comes from an edit which is not stored yet. */
  readonly isWaiting: boolean;
}

export interface WaitingMessage<Body = unknown> extends UnsentMessage<Body> {
  /** Why the write was refused. A refused write is no longer in the outbox. */
  readonly error?: GrapevineError | undefined;
}

export function isEdit({ headers }: Pick<Message, 'headers'>): boolean {
  return headers[editHeader] !== undefined;
}

/** Returns a name that is the same for all versions of a message. */
export function nameOf({ id, key }: Pick<Message, 'id' | 'key'>): string {
  return key === undefined ? `id ${id}` : `key ${key}`;
}

export interface ListSource<Body> {
  /** Oldest first. */
  readonly versions: readonly Message<Body>[];
  /** Messages that were written before this time belong to older pages, and are left out. */
  readonly fromMs: number;
  /** The writes that are not stored yet, oldest first. */
  readonly unsent: readonly UnsentMessage<Body>[];
}

/**
 * The messages in the order in which they were written. Unchanged messages reuse their objects from `previous`, so that
 * React can skip them.
 */
export function listOf<Body>(
  { versions, fromMs, unsent }: ListSource<Body>,
  previous: readonly ListedMessage<Body>[],
): ListedMessage<Body>[] {
  const histories = new Map<string, { readonly first: Message<Body>; readonly newest: Message<Body> }>();
  for (const version of versions) {
    const name = nameOf(version);
    if (version.endsKey) histories.delete(name);
    else histories.set(name, { first: histories.get(name)?.first ?? version, newest: version });
  }
  const edits = new Map(unsent.filter(isEdit).map((edit) => [edit.key, edit]));
  const listed = new Map(previous.map((message) => [message.id, message]));
  return [...histories.values()].flatMap(({ first, newest }) => {
    const writtenAt = first.createdAt;
    if (+writtenAt < fromMs || Date.parse(first.headers[editHeader] ?? '') <= fromMs) return [];
    const edit = newest.key === undefined ? undefined : edits.get(newest.key);
    if (edit !== undefined) return { ...withBody(newest, edit), writtenAt, isEdited: true, isWaiting: true };
    // Two nodes can store one write, and the second copy is no edit.
    const write = newest.headers[writeHeader];
    const isEdited =
      isEdit(newest) || (newest !== first && (write === undefined || write !== first.headers[writeHeader]));
    const known = listed.get(newest.id);
    const isSame = known?.writtenAt.getTime() === +writtenAt && known.isEdited === isEdited;
    // Another read can decrypt what an earlier read could not.
    if (isSame && !known.isWaiting && known.error === newest.error) return known;
    return { ...newest, writtenAt, isEdited, isWaiting: false };
  });
}

function withBody<Body>(message: Message<Body>, edit: UnsentMessage<Body>): Message<Body> {
  const { bytes: _bytes, error: _error, sealed: _sealed, ...rest } = message;
  const { body, bytes, contentType, headers } = edit;
  return { ...rest, body, ...(bytes && { bytes }), contentType, headers };
}
