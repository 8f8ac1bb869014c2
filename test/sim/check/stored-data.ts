/** Checks of what one node stores and shows. */
import { checkData } from '@grapevine/cluster-node/integrity/fsck/fsck.ts';
import { Problems } from '@grapevine/cluster-node/integrity/fsck/problems.ts';
import { nodeTreeHash } from '@grapevine/cluster-node/network/crypto/node-tree-hash.ts';
import type { ClusterNode } from '@grapevine/cluster-node/node/cluster-node.ts';
import type { KeyValueReader } from '@grapevine/cluster-node/store/key-value.ts';
import type { StoredEntry } from '@grapevine/cluster-node/views/stored-entry.ts';
import type { Views } from '@grapevine/cluster-node/views/views.ts';
import { fromHex } from '@grapevine/shared/encoding/bytes.ts';
import type { HeadVerifier } from '@grapevine/shared/log/head.ts';
import { hlcToHex } from '@grapevine/shared/log/hlc.ts';
import { emptyRoot } from '@grapevine/shared/merkle/tree-hash.ts';
import { inclusionProof } from '@grapevine/shared/merkle/tree-reader.ts';
import { verifyInclusion } from '@grapevine/shared/merkle/verify.ts';
import { SafetyViolation } from './violation.ts';

/** More than a simulated cluster has. */
const maxTopics = 1_000;
const pageSize = 9;

/** Throws if `grapevine fsck` would find anything. */
export function requireSound(name: string, data: KeyValueReader, verifier: HeadVerifier): void {
  const problems = new Problems();
  checkData(data, { hash: nodeTreeHash, verifier }, problems);
  const [problem] = problems.list();
  if (problem !== undefined) throw new SafetyViolation('C5', `${name}: ${problem}`);
}

export function requireProofs(name: string, node: ClusterNode): void {
  const { views, log } = node;
  for (const { id, entry } of views.topics(maxTopics).flatMap((topic) => pagesOf(views, topic.name, 'forward'))) {
    const { origin, seq: index } = entry;
    const { size = 0, root = emptyRoot() } = node.head(origin) ?? {};
    const path = inclusionProof(log.tree(origin), nodeTreeHash, index, size);
    const isProven = verifyInclusion({ hash: nodeTreeHash, leafHash: fromHex(id), index, size, path, root });
    if (isProven && views.locate(id)?.seq === index) continue;
    throw new SafetyViolation('C15', `${name} cannot prove ${origin}:${index}`);
  }
}

/** All topics and pages as text, equal for nodes that return the same. */
export function everythingShown(name: string, views: Views): string {
  const topics = views.topics(maxTopics);
  const pages = topics.map((topic) => {
    const forward = pagesOf(views, topic.name, 'forward');
    const backward = pagesOf(views, topic.name, 'backward').map(({ id }) => id);
    const ids = forward.map(({ id }) => id);
    if (ids.join() !== backward.join() || ids.length !== topic.count) {
      throw new SafetyViolation('C9', `${name} returns different messages of ${topic.name} forwards and backwards`);
    }
    requireOrder(name, forward);
    return [ids, pagesOf(views, topic.name, 'forward', true).map(({ id }) => id)];
  });
  return JSON.stringify([topics, pages]);
}

/** Checks that each origin's messages are in the order in which it accepted them. */
function requireOrder(where: string, entries: readonly StoredEntry[]): void {
  const last = new Map<string, number>();
  for (const { origin, seq } of entries.map(({ entry }) => entry)) {
    if (seq < (last.get(origin) ?? 0)) {
      throw new SafetyViolation('C7', `${where} shows ${origin}:${seq} behind ${origin}:${last.get(origin)}`);
    }
    last.set(origin, seq);
  }
}

/** Reads a topic in order. */
function pagesOf(views: Views, topic: string, direction: 'forward' | 'backward', newestPerKey = false): StoredEntry[] {
  const found: StoredEntry[] = [];
  for (;;) {
    const edge = direction === 'forward' ? found.at(-1) : found[0];
    const { items, hasNext, hasPrevious } = views.page({
      topic,
      direction,
      limit: pageSize,
      newestPerKey,
      ...(edge === undefined ? {} : { [direction === 'forward' ? 'after' : 'before']: positionOf(edge) }),
    });
    if (direction === 'forward') found.push(...items);
    else found.unshift(...items);
    if (!(direction === 'forward' ? hasNext : hasPrevious)) return found;
  }
}

function positionOf({ entry }: StoredEntry): { hlc: string; origin: string; seq: number } {
  return { hlc: hlcToHex(entry.hlc), origin: entry.origin, seq: entry.seq };
}
