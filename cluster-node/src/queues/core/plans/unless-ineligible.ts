import type { KeyReader } from './conditions.ts';

/**
 * Requests can wait for their round while this node becomes ineligible. The newest message of a key may then be a
 * hash-only entry.
 */
export function unlessIneligible(keys: KeyReader, mayDecide: () => boolean): KeyReader {
  return {
    first: (author, idempotencyKey) => keys.first(author, idempotencyKey),
    copiesOf: (id) => keys.copiesOf(id),
    newest: (topic, key) => (mayDecide() ? keys.newest(topic, key) : 'damaged'),
  };
}
