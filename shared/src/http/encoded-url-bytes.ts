/**
 * Returns the URL in a header with its spaces and its bytes beyond ASCII percent-encoded, which some programs leave
 * undone. Node gives each byte of a header one character, so a parser for URLs would encode such a byte as two.
 */
export function withEncodedBytes(url: string): string {
  return url.replace(/[ \x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`);
}
