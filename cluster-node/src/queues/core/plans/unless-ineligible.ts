import type { KeyReader } from './conditions.ts';

/**
 * Wraps `keys` so that the newest message of a key is reported as unreadable while this node may not decide. The node
 * can become ineligible while requests wait for their round. It may then have only the hash of a key's newest message,
 * and would check the condition against an older message.
 */
export function unlessIneligible(keys: KeyReader, mayDecide: () => boolean): KeyReader {
  return {
    first: (author, idempotencyKey) => keys.first(author, idempotencyKey),
    copiesOf: (id) => keys.copiesOf(id),
    newest: (topic, key) => (mayDecide() ? keys.newest(topic, key) : 'damaged'),
  };
}
