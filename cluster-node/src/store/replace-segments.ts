/**
 * Every change of the table `segments` passes through here. `reconciliation/README.md` says which code may make which
 * change.
 */

import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import { isAllErased, isPrunedRange, type PrunedRange, type Segment, type SegmentRecord } from '../log/segment.ts';
import type { Batch } from './batch.ts';
import { corrupted } from './corruption.ts';
import { seqKey } from './keys.ts';

/**
 * Replaces a segment by a version of itself with other records. Records that stay must be the same objects as before.
 */
export interface Rewrite {
  readonly kind: 'archive' | 'erase' | 'fill';
  readonly before: Segment;
  readonly after: Segment;
}

/** Stores a segment or pruned range. `size` is the size of the log before the segment is appended. */
type Arrival =
  | { readonly kind: 'append'; readonly size: number; readonly after: Segment }
  | { readonly kind: 'prune'; readonly before: readonly Segment[]; readonly after: PrunedRange }
  | { readonly kind: 'repair'; readonly after: Segment };

type Transition = Rewrite | Arrival | { readonly kind: 'quarantine' | 'cut'; readonly key: Uint8Array };

const recordChanges: Record<Rewrite['kind'], { from: readonly SegmentRecord['kind'][]; to: SegmentRecord['kind'] }> = {
  archive: { from: ['entry'], to: 'archived' },
  erase: { from: ['entry', 'archived'], to: 'erased' },
  fill: { from: ['erased'], to: 'entry' },
};

/**
 * Stores or deletes a segment. A pruned range replaces all segments that it covers. If that would break an invariant,
 * this changes nothing and throws `DataCorruption`, because callers know how to skip corrupted data. It never refuses
 * to quarantine, repair or cut, and it hashes no entry: callers compare the entries with the tree.
 */
export function replaceSegments(batch: Batch, transition: Transition): void {
  if ('key' in transition) {
    batch.add({ table: 'segments', key: transition.key, value: undefined });
    return;
  }
  const { origin, firstSeq, head, bytes } = transition.after;
  const key = seqKey(origin, firstSeq);
  const broken = brokenInvariant(batch, key, transition);
  if (broken !== undefined) {
    const message = `Refused to ${transition.kind} ${origin}/${firstSeq}. Invariant ${broken}.`;
    throw corrupted(message, { origin, seq: firstSeq });
  }
  if (isPrunedRange(transition.after)) {
    const covered = batch.range('segments', { from: key, to: seqKey(origin, head.size) });
    const keys = Array.from(covered, ([key]) => Uint8Array.from(key));
    for (const key of keys) batch.add({ table: 'segments', key, value: undefined });
  }
  batch.add({ table: 'segments', key, value: bytes });
}

function brokenInvariant(batch: Batch, key: Uint8Array, transition: Rewrite | Arrival): string | undefined {
  const { after } = transition;
  switch (transition.kind) {
    case 'repair':
      return undefined;
    case 'append': {
      // A pruned range may have been joined with the pruned range that ends the log.
      const continues = isPrunedRange(after) ? after.firstSeq <= transition.size : after.firstSeq === transition.size;
      return continues ? undefined : `D3: the log ends at ${transition.size}`;
    }
    case 'prune': {
      const { before } = transition;
      const adjoin = before.every(({ firstSeq }, i) => firstSeq === (before[i - 1]?.head.size ?? after.firstSeq));
      if (!adjoin || before.at(-1)?.head.size !== after.head.size)
        return 'D5: the pruned range does not match these segments';
      return before.every(isAllErased) ? undefined : 'D5: some entries are not erased';
    }
    default:
      return brokenByRewrite(batch.get('segments', key), transition);
  }
}

function brokenByRewrite(stored: Uint8Array | undefined, { kind, before, after }: Rewrite): string | undefined {
  // Rewriting an outdated copy would bring back what was erased since.
  if (stored === undefined || Buffer.compare(stored, before.bytes) !== 0) return 'D4: the stored segment has changed';
  if (!equalBytes(before.head.root, after.head.root)) return 'D4: the root differs';
  const { from, to } = recordChanges[kind];
  for (const [i, old] of before.records.entries()) {
    const record = after.records[i];
    if (record === old) continue;
    if (record?.kind !== to || !from.includes(old.kind))
      return `D4: record ${i} goes from ${old.kind} to ${record?.kind}`;
    const keepsHash = old.kind === 'entry' || record.kind === 'entry' || equalBytes(old.leafHash, record.leafHash);
    if (!keepsHash) return `D4: record ${i} gets another hash`;
  }
  return undefined;
}
