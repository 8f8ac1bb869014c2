import { decodeToken, encodeToken, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { TopicPlace } from '../../../storage/views/postings.ts';
import { cursorOf, placeOf } from '../backlog/place-cursor.ts';

/**
 * The dead letters that a summary has counted: those that `vector` covers, up to `last` in topic order. The place alone
 * would not do, because a letter from another node can arrive later and still come before it.
 */
export interface LetterSnapshot {
  readonly vector: Vector;
  readonly last: TopicPlace;
}

/** It begins with a letter, so that no command takes it for an option. */
export function encodeSnapshot({ vector, last }: LetterSnapshot): string {
  return `s~${cursorOf(last)}~${encodeToken(vector)}`;
}

/** Throws `INVALID_CURSOR`. */
export function decodeSnapshot(text: string): LetterSnapshot {
  const [, cursor = '', token = ''] = /^s~([^~]+)~([^~]+)$/.exec(text) ?? [];
  try {
    return { last: placeOf(cursor), vector: decodeToken(token) };
  } catch {
    throw new GrapevineError('INVALID_CURSOR', 'snapshot: expected that of a summary, exactly as it was received.');
  }
}
