import { equalBytes } from '@grapevine/shared/log/bytes.ts';
import { leavesOfTile, locate, withHash } from '@grapevine/shared/merkle/tiles.ts';
import { hashAt, hashLength } from '@grapevine/shared/merkle/tree-hash.ts';
import type { Batch } from '../../storage/store/batch.ts';
import { sizeOf } from '../../storage/store/head-record.ts';
import { seqKey, tileKey } from '../../storage/store/keys.ts';
import type { NodeRun } from '../../storage/store/log-store.ts';
import { putQuarantined } from '../../storage/store/quarantine.ts';
import type { Finding } from './origin-scrub.ts';

/**
 * Applies a finding: quarantines a bad segment or corrects tree nodes. Returns false if the data has changed since the
 * finding.
 */
export function applyFinding(batch: Batch, finding: Finding, nowMs: number): boolean {
  if (finding.kind === 'tree') {
    writeNodes(batch, finding.origin, finding.nodes);
    return true;
  }
  const { origin, firstSeq, endSeq, reason, bytes = new Uint8Array(0) } = finding;
  const key = seqKey(origin, firstSeq);
  const present = batch.get('segments', key) ?? new Uint8Array(0);
  if (!equalBytes(present, bytes)) return false;
  batch.delete('segments', key);
  // Bytes outside the log's segments leave no gap, so their record needs no repair.
  const repairedMs = endSeq === firstSeq ? nowMs : undefined;
  putQuarantined(batch, { origin, firstSeq, endSeq, foundMs: nowMs, repairedMs, reason, bytes });
  return true;
}

/** Writes these nodes into the stored tree of `origin`. */
export function writeNodes(batch: Batch, origin: string, runs: readonly NodeRun[]): void {
  const size = sizeOf(batch, origin);
  for (const { level, first, hashes } of runs) {
    for (let i = 0; i < hashes.length / hashLength; i++) {
      const place = locate(level, first + i);
      const key = tileKey(origin, place.group, place.tile);
      const hash = hashAt(hashes, i);
      batch.put('tiles', key, withHash(batch.get('tiles', key), leavesOfTile(place, size), place.offset, hash));
    }
  }
}
