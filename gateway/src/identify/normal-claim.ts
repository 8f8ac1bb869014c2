/** Texts up to this length are quick to normalize, whatever they contain. */
const shortLength = 256;
/** More combining marks in a row than any language needs (Unicode Standard Annex 15, section 13). */
const manyMarks = /\p{M}{31}/u;

/**
 * Returns a text of a token in the form in which it is compared (NFC). A long text with many marks in a row stays as it
 * is: sorting the marks takes quadratic time, and 25 ms for as many marks as fit into a token.
 */
export function normalClaim(text: string): string {
  return text.length > shortLength && manyMarks.test(text) ? text : text.normalize('NFC');
}
