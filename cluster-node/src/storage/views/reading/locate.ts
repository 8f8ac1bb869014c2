import { equalBytes, fromHex } from '@grapevine/shared/encoding/bytes.ts';
import type { LogPosition } from '../../../log/entry-draft.ts';
import { leafOf } from '../../../log/segment.ts';
import { nodeTreeHash } from '../../../replication/crypto/node-tree-hash.ts';
import { damaged } from '../../store/damage.ts';
import { originAt } from '../../store/head-record.ts';
import type { Indexes } from '../../store/indexes/indexes.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { idAt, segmentAt } from '../../store/stored-log.ts';

/** Finds a message by its id, even if its body has been erased, unless it is pruned. Throws `DataDamage`. */
export function locate(reader: KeyValueReader, indexes: Indexes, id: string): LogPosition | undefined {
  const wanted = fromHex(id);
  for (const place of indexes.ids.find(reader, wanted)) {
    const [origin, seq] = [originAt(reader, place), place.seq];
    const found = origin === undefined ? undefined : idAt(reader, origin, seq);
    if (origin === undefined || found === undefined) continue;
    if (equalBytes(found, wanted)) return { origin, seq };
    // The index has only the start of each id. So this is another message, unless the tree is damaged.
    const segment = segmentAt(reader, origin, seq);
    const record = segment?.records[seq - segment.firstSeq];
    const isWanted = record !== undefined && equalBytes(leafOf(nodeTreeHash, record), wanted);
    if (isWanted) throw damaged(`Entry ${origin}/${seq}: the tree has another id than ${id}.`, { origin, seq });
  }
  return undefined;
}
