import { stripVTControlCharacters } from 'node:util';
import { limits } from '@grapevine/shared/contracts/limits.ts';

/** Long reasons are cut off at points that depend on the length of their ids, so only their start is compared. */
const comparedCharacters = 120;

const sealed = /^"gv1:[^"]+"$/;
/**
 * Control characters, which are replaced by spaces. A terminal shows them as escapes, so a pattern that an operator
 * copies from the terminal would differ from the original.
 */
const controls = /[\p{Cc}\p{Bidi_Control}]/gu;
const mailAddress = /[\w.+-]{1,64}@[\w-]+(?:\.[\w-]+)+/g;
/** An HTTP status, which tells causes apart and is kept, or else any word. */
const statusOrWord = /(\b(?:status|code|http)\W{1,3}(?:code\W{1,3})?[1-5]\d\d\b)|[\p{L}\p{N}_-]+/giu;
const idOrNumber = /\d|^[a-f-]{8,}$/i;

/**
 * Returns a reason with `#` in place of ids, numbers and mail addresses, so that failures with one cause have one
 * pattern. The pattern of a pattern is itself. Encrypted reasons cannot be compared, and all get the same pattern.
 */
export function reasonPattern(reason: string): string {
  if (sealed.test(reason)) return '(encrypted)';
  // Removing spaces or shortening the text can leave more to replace. This repeats until nothing changes, because
  // clients send a pattern back to select its letters.
  const pattern = simplified(reason);
  return pattern === reason ? pattern : reasonPattern(pattern);
}

function simplified(reason: string): string {
  const pattern = stripVTControlCharacters(reason.slice(0, limits.failureReason))
    .replace(controls, ' ')
    .replace(mailAddress, '#')
    .replace(statusOrWord, (word, status) => (status === undefined && idOrNumber.test(word) ? '#' : word))
    .replace(/#(?:[.:,+/]? ?#)+/g, '#')
    .replace(/\s+/g, ' ')
    .trim();
  if (pattern.length <= comparedCharacters) return pattern.toWellFormed();
  // Cut at a space. The first part of a word could look like an id, and be replaced when the pattern is simplified
  // again.
  const end = pattern.lastIndexOf(' ', comparedCharacters);
  return pattern.slice(0, end === -1 ? comparedCharacters : end).toWellFormed();
}
