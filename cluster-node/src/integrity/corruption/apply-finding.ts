import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import type { Batch } from '../../store/batch.ts';
import { seqKey } from '../../store/keys.ts';
import { putQuarantined } from '../../store/quarantine.ts';
import { replaceSegments } from '../../store/replace-segments.ts';
import { writeNodes } from '../../store/tree-changes.ts';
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
  const present = batch.get('segments', key);
  if (!equalBytes(present ?? new Uint8Array(0), bytes)) return false;
  // A segment that seems missing may be sound, and only hidden by the corrupted key of another segment.
  if (present !== undefined) replaceSegments(batch, { kind: 'quarantine', key });
  // An empty range means that the corrupted bytes belong to no segment of the log, as with a corrupted key. No entry is
  // missing then, so the quarantine record is marked as repaired at once.
  const repairedMs = endSeq === firstSeq ? nowMs : undefined;
  putQuarantined(batch, { origin, firstSeq, endSeq, foundMs: nowMs, repairedMs, reason, bytes });
  return true;
}
