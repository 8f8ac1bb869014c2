/** Parses an option that names an author. Gateways write the names of principals in Unicode's normal form NFC. */
export function parseAuthor(text: string): string {
  return text.normalize('NFC');
}
