import { isBlob, kindOf } from '../json-text.ts';

/** Throws `TypeError` for an empty text and for empty bytes. Both are stored as the empty body, which deletes a key. */
export function requireContent(body: unknown): void {
  const isEmpty = isBlob(body) ? body.size === 0 : kindOf(body) === 'Uint8Array' && (body as Uint8Array).length === 0;
  if (body === '' || isEmpty) throw new TypeError('An empty body would delete the key. To do that, call remove.');
}
