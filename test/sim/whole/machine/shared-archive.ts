import type { StoredObject } from '@grapevine/cluster-node/archive/archive.ts';
import { MemoryArchive } from '@grapevine/cluster-node/archive/memory-archive.fixture.ts';
import { decodeObject } from '@grapevine/cluster-node/archive/objects.ts';
import { nodeTreeHash } from '@grapevine/cluster-node/network/crypto/node-tree-hash.ts';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';

/** The objects in the archive of a simulated cluster. */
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
