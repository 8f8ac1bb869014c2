import { setImmediate as nextTurn } from 'node:timers/promises';
import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import { originLength, type SignedHead } from '@grapevine/shared/log/head.ts';
import { rootAt } from '@grapevine/shared/merkle/tree-reader.ts';
import { ignoreProgress, type OnProgress } from '@grapevine/shared/progress/progress.ts';
import { StepCounter } from '@grapevine/shared/progress/step-counter.ts';
import { Batch } from '../../store/batch.ts';
import { DataCorruption, unlessCorrupted } from '../../store/corruption.ts';
import { encodeHeadRecord, ordinalOf, readHead, sizeOf } from '../../store/head-record.ts';
import type { KeyValueReader, KeyValueStore } from '../../store/key-value.ts';
import { ordinalKey, originKey, seqLimit, seqOfKey, seqsDownFrom, seqsFrom } from '../../store/keys.ts';
import { type LogChecks, originsIn, treeOf } from '../../store/stored-log.ts';
import { applyFinding } from './apply-finding.ts';
import { readCorruptionHistory, writeCorruptionHistory } from './corruption-history.ts';
import { OriginScrub, strayFinding } from './origin-scrub.ts';
import { readSegment } from './read-segment.ts';
import { nodesIn } from './repairer.ts';

/**
 * Prepares every log for appending. The head must be signed by the origin, and the tree must lead to it, because the
 * next root is computed from the tree. Rebuilds what is wrong from the segments, which is slow but rare. Returns the
 * origins that needed a rebuild. Throws `DataCorruption` if the segments are not sufficient.
 */
export async function recoverLogs(
  data: KeyValueStore,
  checks: LogChecks,
  nowMs: number,
  onProgress = ignoreProgress,
): Promise<string[]> {
  const recovered: string[] = [];
  for (const origin of new Set([...originsIn(data, 'heads'), ...originsIn(data, 'segments')])) {
    const head = soundHead(data, origin, checks);
    if (head !== undefined && leadsTo(data, head, checks)) continue;
    if (isCorruptedKey(data, origin, checks)) {
      await removeRecords(data, origin, nowMs);
      continue;
    }
    if (head === undefined) await restoreHead(data, origin, checks, nowMs);
    await scrubLog(data, origin, checks, nowMs, onProgress);
    const restored = soundHead(data, origin, checks);
    if (restored === undefined || !leadsTo(data, restored, checks)) throw beyondRecovery(origin);
    recovered.push(origin);
  }
  return recovered;
}

/**
 * Whether `origin` names no real log, and only results from a corrupted key of a head or a segment: no segment,
 * signature or ordinal names that origin.
 */
export function isCorruptedKey(data: KeyValueReader, origin: string, { verifier }: LogChecks): boolean {
  for (const [, bytes] of data.range('segments', seqsFrom(origin, 0))) {
    if (equalBytes(bytes.subarray(1, 1 + originLength), originKey(origin))) return false;
  }
  const record = unlessCorrupted(() => readHead(data, origin));
  return (record === undefined || !verifier.verify(record.head)) && ordinalOf(data, origin) === undefined;
}

/**
 * Removes what is stored under a corrupted key. The real log is then repaired like any other log with a missing record.
 */
async function removeRecords(data: KeyValueStore, origin: string, nowMs: number): Promise<void> {
  const batch = new Batch(data);
  batch.delete('heads', originKey(origin));
  for (const record of data.range('segments', seqsFrom(origin, 0))) {
    applyFinding(batch, strayFinding(origin, record, 'It belongs to another log.'), nowMs);
  }
  remember(batch, 1, nowMs);
  await data.write(batch.changes());
}

/** The stored head, if its origin signed it and its ordinal refers to that origin. */
function soundHead(data: KeyValueReader, origin: string, { verifier }: LogChecks): SignedHead | undefined {
  const record = unlessCorrupted(() => readHead(data, origin));
  if (record === undefined || !verifier.verify(record.head)) return undefined;
  const named = data.get('origins', ordinalKey(record.ordinal));
  return named !== undefined && equalBytes(named, originKey(origin)) ? record.head : undefined;
}

function leadsTo(data: KeyValueReader, { origin, size, root }: SignedHead, { hash }: LogChecks): boolean {
  const found = unlessCorrupted(() => rootAt(treeOf(data, origin), hash, size));
  return found !== undefined && equalBytes(found, root);
}

/** Writes the head of the last segment as the log's head. */
async function restoreHead(data: KeyValueStore, origin: string, checks: LogChecks, nowMs: number): Promise<void> {
  const { hash, verifier } = checks;
  const [last] = data.range('segments', seqsDownFrom(origin, seqLimit));
  const found = last && unlessCorrupted(() => readSegment(origin, seqOfKey(last[0]), last[1], hash));
  const ordinal = ordinalOf(data, origin);
  if (found === undefined || ordinal === undefined || !verifier.verify(found.segment.head))
    throw beyondRecovery(origin);
  const batch = new Batch(data);
  batch.put('heads', originKey(origin), encodeHeadRecord({ ordinal, head: found.segment.head }));
  remember(batch, 1, nowMs);
  await data.write(batch.changes());
}

async function scrubLog(
  data: KeyValueStore,
  origin: string,
  checks: LogChecks,
  nowMs: number,
  onProgress: OnProgress,
): Promise<void> {
  const scrub = new OriginScrub(data, origin, checks);
  using entries = new StepCounter(onProgress, 'restoring the tree of entries', sizeOf(data, origin));
  for (let at = scrub.next, step = scrub.checkNext(); step !== undefined; at = scrub.next, step = scrub.checkNext()) {
    entries.add(scrub.next - at);
    await nextTurn();
    if (step.findings.length === 0) continue;
    const batch = new Batch(data);
    for (const finding of step.findings) {
      if (applyFinding(batch, finding, nowMs)) remember(batch, finding.kind === 'tree' ? nodesIn(finding) : 1, nowMs);
    }
    await data.write(batch.changes());
  }
}

function remember(batch: Batch, found: number, nowMs: number): void {
  writeCorruptionHistory(batch, readCorruptionHistory(batch).records + found, Math.floor(nowMs));
}

function beyondRecovery(origin: string): DataCorruption {
  return new DataCorruption(
    `The log of origin ${origin} does not lead to a signed head. \`grapevine fsck\` lists the corruption. If the node starts with an empty directory, it fetches everything from its peers.`,
    { origin },
  );
}
