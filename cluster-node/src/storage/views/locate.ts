import { equalBytes, fromHex } from '@grapevine/shared/log/bytes.ts';
import { originAt } from '../store/head-record.ts';
import type { Indexes } from '../store/indexes.ts';
import type { KeyValueReader } from '../store/key-value.ts';
import { treeOf } from '../store/stored-log.ts';

/** Finds a message by its id, even if its body has been erased. */
export function locate(
  reader: KeyValueReader,
  indexes: Indexes,
  id: string,
): { readonly origin: string; readonly seq: number } | undefined {
  const wanted = fromHex(id);
  for (const place of indexes.ids.find(reader, wanted)) {
    const origin = originAt(reader, place);
    if (origin === undefined || !equalBytes(treeOf(reader, origin).node(0, place.seq), wanted)) continue;
    return { origin, seq: place.seq };
  }
  return undefined;
}
