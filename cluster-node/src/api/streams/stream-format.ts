/** The text of `/v1/stream`, a `text/event-stream` (WHATWG HTML, section 9.2). */

import type { ErasedMessage } from '@grapevine/shared/contracts/node-api.ts';
import { GrowingToken, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { expiredEvent } from '@grapevine/shared/contracts/positions/expired-history.ts';
import { messageJson } from '../../views/reading/message-json.ts';
import type { CompleteEntry } from '../../views/stored-entry.ts';

/** Events that are written together, and the token for the position after them. */
export interface StreamPart {
  readonly content: string;
  readonly token: string;
}

/**
 * Length at which a part is complete. Short messages are written together, because each write takes as long as reading
 * a message.
 */
const partLength = 64 * 1024;

/** Keeps an idle connection open. */
export const heartbeat = ': keep-alive\n\n';

/** Ends a stream whose reader is too slow. */
export const cut = 'event: cut\ndata: {"reason":"slow-reader"}\n\n';

/**
 * Begins a stream with an id but no event. A reader that disconnects before the first message can resume from `token`.
 */
export function opening(token: string): string {
  return `: open\nid: ${token}\n\n`;
}

/** Encodes the next messages of a reader that has what `since` covers. */
export function messageParts(messages: readonly CompleteEntry[], since: Vector): StreamPart[] {
  const seen = new GrowingToken(since);
  const parts: StreamPart[] = [];
  let content = '';
  for (const [i, stored] of messages.entries()) {
    // The messages of one origin come in log order. So the token can move directly past this message, which also covers
    // the earlier entries of other topics that the stream has skipped.
    seen.advance(stored.entry.origin, stored.entry.seq + 1);
    const token = seen.toString();
    content += event('message', token, messageJson(stored));
    if (content.length < partLength && i < messages.length - 1) continue;
    parts.push({ content, token });
    content = '';
  }
  return parts;
}

/**
 * Encodes the erasures between the tokens `since` and `token`. Only the last event has the position after the erasures,
 * so a reader that loses some events gets all of them again.
 */
export function erasureParts(erased: readonly ErasedMessage[], since: string, token: string): StreamPart[] {
  const content = erased
    .map((one, i) => event('erased', i < erased.length - 1 ? since : token, { ...one, until: token }))
    .join('');
  return content === '' ? [] : [{ content, token }];
}

/** Tells the reader at `since` that it has missed something. `present` covers everything that the node has. */
export function expiredPart(since: string, present: string): StreamPart {
  return { content: event(expiredEvent, since, present), token: since };
}

function event(name: string, id: string, data: object | string): string {
  return `event: ${name}\nid: ${id}\ndata: ${JSON.stringify(data)}\n\n`;
}
