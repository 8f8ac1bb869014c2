import { ignoreProgress } from '@grapevine/shared/progress/progress.ts';
import { StepCounter } from '@grapevine/shared/progress/step-counter.ts';
import type { Archive } from '../../archive/archive.ts';
import { nodeHeadVerifier } from '../../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { unlessCorrupted } from '../../store/corruption.ts';
import { databaseDirectory } from '../../store/data-directory/database-identity.ts';
import { lockDirectory } from '../../store/data-directory/directory-lock.ts';
import { entriesIn } from '../../store/head-record.ts';
import { readJournaled } from '../../store/journal/journaled-key-value.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { LmdbKeyValue, requireDatabase } from '../../store/lmdb/lmdb-key-value.ts';
import { readUnsigned } from '../../store/old-formats/unsigned-record.ts';
import { checkSchema } from '../../store/schema.ts';
import { type LogChecks, originsIn } from '../../store/stored-log.ts';
import type { FoundSegment } from '../corruption/read-segment.ts';
import { checkArchive } from './check-archive.ts';
import { checkLog, type OriginReport } from './check-log.ts';
import { checkParity } from './check-parity.ts';
import { ViewsCheck } from './check-views.ts';
import { Problems } from './problems.ts';

export interface FsckReport {
  readonly origins: readonly OriginReport[];
  /** Entries of the last commit before a crash that the next start adds to their log. They are not in `origins`. */
  readonly unsigned: number;
  /** Descriptions of the problems; empty if the data is sound. Limited to about a hundred. */
  readonly problems: readonly string[];
}

/**
 * Checks the data directory of a stopped node for consistency: computes every leaf hash, root and signature from the
 * raw entries, then compares tiles, heads and views with the results. Changes nothing and never throws: unreadable data
 * is reported as a problem. With `archive`, also checks the bodies in the archive. Only corruption of the structure of
 * the database can crash the process, so run this check in a separate process (`fsck-main.ts`).
 */
export async function fsck(dataDir: string, archive?: Archive, onProgress = ignoreProgress): Promise<FsckReport> {
  const problems = new Problems();
  const origins: OriginReport[] = [];
  let unsigned = 0;
  let database: LmdbKeyValue | undefined;
  let lock: { release(): void } | undefined;
  await problems.attempt('Data directory', () => {
    // This comes first, because locking would leave a file in a directory that is no data directory.
    requireDatabase(databaseDirectory(dataDir));
    lock = lockDirectory(dataDir);
    database = LmdbKeyValue.open(databaseDirectory(dataDir), { readOnly: true });
    const data = readJournaled(database, dataDir);
    checkSchema(data);
    origins.push(...checkData(data, { hash: nodeTreeHash, verifier: nodeHeadVerifier }, problems, onProgress));
    unsigned = problems.attempt('Last commit', () => readUnsigned(data).length) ?? 0;
    checkParity(database, problems, onProgress);
    const report = (error: unknown): void => problems.addError('Archive', error);
    return archive && checkArchive(data, archive, nodeTreeHash, problems, onProgress).catch(report);
  });
  await database?.close();
  lock?.release();
  return { origins, unsigned, problems: problems.list() };
}

/** Checks the logs and views of a store. */
export function checkData(
  data: KeyValueReader,
  checks: LogChecks,
  problems: Problems,
  onProgress = ignoreProgress,
): OriginReport[] {
  const views = new ViewsCheck(data, problems);
  const origins = new Set<string>();
  for (const table of ['heads', 'segments', 'tiles'] as const) {
    problems.attempt(`Table ${table}`, () => {
      for (const origin of originsIn(data, table)) origins.add(origin);
    });
  }
  const reports: OriginReport[] = [];
  {
    using entries = new StepCounter(onProgress, 'checking entries', unlessCorrupted(() => entriesIn(data)) ?? 0);
    const checkViews = (found: FoundSegment): void => {
      views.add(found);
      entries.add(found.segment.head.size - found.segment.firstSeq);
    };
    for (const origin of [...origins].sort()) {
      problems.attempt(`Origin ${origin}`, () => reports.push(checkLog(data, origin, checks, problems, checkViews)));
    }
  }
  const unread = reports.reduce((sum, report) => sum + report.unread, 0);
  views.finish(unread, onProgress);
  return reports;
}
