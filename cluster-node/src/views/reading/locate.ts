import { equalBytes, fromHex } from '@grapevine/shared/encoding/bytes.ts';
import type { LogPosition } from '../../log/log-position.ts';
import { originAt } from '../../store/head-record.ts';
import type { Indexes } from '../../store/indexes/indexes.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { checkedIdAt, idAt } from '../../store/stored-log.ts';

/** Finds a message by its id, even if its body has been erased, unless it is pruned. Throws `DataCorruption`. */
export function locate(reader: KeyValueReader, indexes: Indexes, id: string): LogPosition | undefined {
  const wanted = fromHex(id);
  for (const position of indexes.ids.find(reader, wanted)) {
    const { seq } = position;
    const origin = originAt(reader, position);
    const found = origin === undefined ? undefined : idAt(reader, origin, seq);
    if (origin === undefined || found === undefined) continue;
    if (equalBytes(found, wanted)) return { origin, seq };
    // The index has only the start of each id. So this is another message, unless this check finds corruption.
    checkedIdAt(reader, { origin, seq });
  }
  return undefined;
}
