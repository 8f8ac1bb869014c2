import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { nodeTreeHash } from '../../cluster-node/src/replication/crypto/node-tree-hash.ts';
import type { StoredObject } from '../../cluster-node/src/storage/archive/archive.ts';
import { MemoryArchive } from '../../cluster-node/src/storage/archive/memory-archive.fixture.ts';
import { decodeObject } from '../../cluster-node/src/storage/archive/objects.ts';

/** The archive of a simulated cluster. Calls take no time, and partitions between nodes do not affect them. */
export class SharedArchive extends MemoryArchive {
  readonly #ids = new WeakMap<StoredObject, ReadonlySet<string>>();

  /** Whether some object has the message with this id, with its body. */
  holds(id: string): boolean {
    return this.objects.values().some((object) => this.#ids.getOrInsertComputed(object, idsIn).has(id));
  }
}

function idsIn(object: StoredObject): ReadonlySet<string> {
  const records = [...decodeObject(object).segments.values()].flatMap((segment) => segment.records);
  return new Set(records.flatMap((record) => (record.kind === 'entry' ? toHex(nodeTreeHash.leaf(record.bytes)) : [])));
}
