import { decodeSegment } from '@grapevine/cluster-node/log/segment.ts';
import { nodeTreeHash } from '@grapevine/cluster-node/network/crypto/node-tree-hash.ts';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { Frontier } from '@grapevine/shared/merkle/frontier.ts';
import { segmentFirstSeq } from '../../../cluster-node/src/log/segment.ts';
import { decodeStoredSegment } from '../../../cluster-node/src/store/stored-log.ts';
import type { SimNode } from '../sim-node.ts';
import type { World } from '../world.ts';
import type { SetFullCounts } from './set-full.ts';
import { everythingShown, requireSound } from './stored-data.ts';
import { SafetyViolation } from './violation.ts';

/** The final check, once all nodes agree: every disk, and everything that every node returns. */
export function checkEnd(world: World): SetFullCounts {
  checkDisks(world);
  const [first, ...others] = world.nodes.map((node) => ({ node, shown: everythingShownBy(node) }));
  for (const { node, shown } of others) {
    if (shown === first?.shown) continue;
    throw new SafetyViolation('C9', `${node.name} shows other topics or pages than ${first?.node.name}`);
  }
  return world.clients.checkEnd();
}

/** Whether all nodes show the same messages. */
export function showSame(world: World): boolean {
  return new Set(world.nodes.map(everythingShownBy)).size === 1;
}

/** Checks that every acknowledged message is on every disk, and that all stored data is sound. */
export function checkDisks(world: World): void {
  for (const node of world.nodes) {
    world.checker.requireAcknowledged(node, rebuild(node));
    if (node.disk.data !== undefined) requireSound(node.name, node.disk.data, world.signatures.verifier);
  }
}

/** Whether a disk still has the body of an erased message. */
export function hasErasedBodies({ nodes, clients }: World): boolean {
  // Requests also name copies of which no client knows, because the publish got no response.
  const requested = nodes.flatMap(({ disk }) => [...(disk.store?.erasures.ids ?? [])]);
  const erased = clients.erasedIds().union(new Set(requested));
  if (erased.size === 0) return false;
  return nodes.some(({ disk }) =>
    disk
      .heads()
      .some(({ origin }) =>
        disk
          .segments(origin)
          .some((bytes) =>
            decodeSegment(bytes).records.some(
              (record) => record.kind === 'entry' && erased.has(toHex(nodeTreeHash.leaf(record.bytes))),
            ),
          ),
      ),
  );
}

/** Reads a disk's raw entries, checks each tree's root against its head, and returns the ids by origin. */
function rebuild(node: SimNode): Map<string, string[]> {
  const ids = new Map<string, string[]>();
  for (const head of node.disk.heads()) {
    const frontier = new Frontier(nodeTreeHash);
    const own: string[] = [];
    for (const bytes of node.disk.segments(head.origin)) {
      const segment = decodeStoredSegment(head.origin, segmentFirstSeq(bytes), bytes);
      for (const record of segment.records) {
        const leaf = record.kind === 'entry' ? nodeTreeHash.leaf(record.bytes) : record.leafHash;
        frontier.append(leaf);
        own.push(toHex(leaf));
      }
    }
    if (own.length !== head.size || toHex(frontier.root()) !== toHex(head.root)) {
      throw new SafetyViolation('C5', `${node.name}: the raw entries of ${head.origin} do not give its root`);
    }
    ids.set(head.origin, own);
  }
  return ids;
}

function everythingShownBy({ name, disk: { views } }: SimNode): string {
  return views === undefined ? '' : everythingShown(name, views);
}
