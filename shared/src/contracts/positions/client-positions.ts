/**
 * Checks the consistency tokens and cursors that clients send. Both are opaque and look alike, so an error says which
 * of the two was found, and in which parameter.
 */
import { GrapevineError } from '../../errors/grapevine-error.ts';
import { decodeToken, type Vector } from './consistency-token.ts';
import { checkCursor } from './cursor.ts';

/** Decodes the token in the parameter `name`. Throws `INVALID_CURSOR`. */
export function requireToken(name: string, text: string): Vector {
  try {
    return decodeToken(text);
  } catch {
    const detail = passes(checkCursor, text)
      ? ', found a cursor. A cursor is a place in the pages of one topic; pass it as after or before.'
      : ' exactly as it was received.';
    throw new GrapevineError('INVALID_CURSOR', `${name}: expected a consistency token${detail}`);
  }
}

/** Throws `INVALID_CURSOR` unless the parameter `name` has a cursor of a message. */
export function requireCursor(name: string, text: string): void {
  if (passes(checkCursor, text)) return;
  const detail = passes(decodeToken, text)
    ? ', found a consistency token. Pass the cursor of a page or of a message.'
    : ' exactly as it was received.';
  throw new GrapevineError('INVALID_CURSOR', `${name}: expected a cursor${detail}`);
}

function passes(check: (text: string) => unknown, text: string): boolean {
  try {
    check(text);
    return true;
  } catch {
    return false;
  }
}
