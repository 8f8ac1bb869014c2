import { equalBytes, fromHex } from '@grapevine/shared/encoding/bytes.ts';
import { originAt } from '../../store/head-record.ts';
import type { Indexes } from '../../store/indexes/indexes.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { idAt } from '../../store/stored-log.ts';

/** Finds a message by its id, even if its body has been erased, unless it is pruned. */
export function locate(
  reader: KeyValueReader,
  indexes: Indexes,
  id: string,
): { readonly origin: string; readonly seq: number } | undefined {
  const wanted = fromHex(id);
  for (const place of indexes.ids.find(reader, wanted)) {
    const origin = originAt(reader, place);
    if (origin === undefined) continue;
    const found = idAt(reader, origin, place.seq);
    if (found !== undefined && equalBytes(found, wanted)) return { origin, seq: place.seq };
  }
  return undefined;
}
