/**
 * Makes a bucket in S3 equal to an archive in NATS, which it only reads. Each copy is labelled with its version in
 * NATS. Nodes write without a label, and what they wrote is never replaced: such an object may have bodies that NATS is
 * missing, and may be rid of erased bodies that NATS still has.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { MoveReport } from '@grapevine/shared/contracts/cluster/archive-move.ts';
import type { OnProgress } from '@grapevine/shared/progress/progress.ts';
import { archiveFailure, withRetries } from './archive-failure.ts';
import type { NatsArchive } from './nats-archive.ts';
import { matchesDigest } from './nats-object.ts';
import { decodeObject } from './objects.ts';
import { noBytes, type S3Bucket } from './s3-bucket.ts';
import { checkBucket } from './s3-check.ts';

/** Objects that are copied at the same time. Each may take several times 16 MiB of memory. */
const maxCopies = 8;
/**
 * The most attempts to copy one object, which nodes may change during the copy, and the time between two attempts in
 * milliseconds.
 */
const maxAttempts = 4;
const retryMs = 500;
/** Problems after which the move ends, so that an outage does not cost the time of all attempts for every object. */
const maxProblems = 100;

export interface Move {
  readonly source: Pick<NatsArchive, 'names' | 'versionOf' | 'get'>;
  readonly target: S3Bucket;
  /** Whether to rely on a complete earlier move, and not to compare its copies again. */
  readonly isQuick: boolean;
  readonly onProgress: OnProgress;
}

/** Copies what differs. Rejects with the errors of `checkBucket`, and if NATS cannot list its objects. */
export async function moveToS3(move: Move): Promise<MoveReport> {
  await checkBucket(move.target, 'move');
  const names = await move.source.names();
  const report: MoveReport = { objects: names.length, copied: 0, unchanged: 0, problems: [] };
  if (names.length === 0) report.problems.push('NATS has no objects in this bucket; check archive.bucket.');
  const waiting = names.values();
  const wait = (): Promise<void> => pause(retryMs);
  const work = async (): Promise<void> => {
    for (const name of waiting) {
      if (report.problems.length >= maxProblems) return;
      try {
        const outcome = await withRetries(maxAttempts, () => copy(move, name), wait);
        report[outcome] += 1;
      } catch (error) {
        report.problems.push(`${name}: ${error instanceof Error ? error.message : String(error)}`);
      }
      move.onProgress({ step: 'moving objects', done: report.copied + report.unchanged, total: report.objects });
    }
  };
  await Promise.all(Array.from({ length: maxCopies }, work));
  return report;
}

async function copy({ source, target, isQuick }: Move, name: string): Promise<'copied' | 'unchanged'> {
  const version = await source.versionOf(name);
  const current = version ?? 'deleted';
  const present = await target.describe(name);
  if (present !== undefined && present.label === undefined) {
    throw new Error(
      'A node has written it in S3, so it stays as it is. Nodes must keep archive.servers until the move is complete.',
    );
  }
  if (isQuick && present?.label === current) return 'unchanged';

  const found = await source.get(name);
  if (found?.version !== version) throw archiveFailure('the object was changed while it was read');
  const { segments, isCorrupted } = decodeObject(found);
  if (found !== undefined && (isCorrupted || segments.size === 0)) throw new Error('It is corrupted in NATS.');
  // The move has no logs to verify bodies with. The next attempt may get a sound response.
  if (found !== undefined && !matchesDigest(found))
    throw archiveFailure('the object in NATS does not match its digest');
  const bytes = found?.bytes ?? noBytes;
  const isCopied = async (): Promise<boolean> => {
    const stored = await target.read(name);
    return stored !== undefined && Buffer.compare(stored.bytes, bytes) === 0;
  };
  if (present !== undefined && (await isCopied())) return 'unchanged';

  // If this run fails before it has verified the copy, the next quick run must not accept the copy.
  const label = isQuick ? 'unverified' : current;
  await target.write(name, { bytes, replaces: present?.version, label });
  if (await isCopied()) return 'copied';
  throw archiveFailure('S3 returns other bytes than were written');
}
