import type { FinishedJob, FinishedJobs } from '@grapevine/shared/contracts/queues/diagnosis-api.ts';
import type { ListPart } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import { resultsTopic } from '@grapevine/shared/log/internal-topics.ts';
import { unlessCorrupted } from '../../../store/corruption.ts';
import { compareMessages, type OrderPosition, walkBackward } from '../../../views/postings.ts';
import { resultPositions } from '../../../views/records/job-results.ts';
import type { JobResult } from '../../core/jobs/job-result.ts';
import { decodeResult } from '../../core/records/result-bytes.ts';
import { cursorOf, positionAtCursor } from '../backlog/position-cursor.ts';
import type { DiagnosisParts } from './diagnosis-parts.ts';
import type { PacedReads } from './paced-reads.ts';

/** Entries that one page searches, in about a tenth of a second. All groups have their results in one topic. */
const maxSearched = 5_000;
/** Characters of a result in a list. A whole result can have 64 KiB. */
const shownResult = 200;

/**
 * Returns the jobs of a group whose ending is recorded, newest first. `isVisible` gets the id of each job. Throws
 * `INVALID_CURSOR`.
 */
export async function finishedJobs(
  parts: DiagnosisParts,
  reads: PacedReads,
  { group, limit, after }: ListPart & { readonly group: string },
  isVisible: (id: string) => boolean,
): Promise<FinishedJobs> {
  const before = after === undefined ? undefined : positionAtCursor(after);
  const positions = walkBackward(parts.store, resultsTopic, before).take(maxSearched).toArray();
  const jobs: FinishedJob[] = [];
  for (const [i, position] of positions.entries()) {
    const { key: id, body } = (await reads.read(position)) ?? {};
    const result = body && decodeResult(position, body);
    if (id !== undefined && result?.group === group && isVisible(id) && !isRestated(parts, id, position, result)) {
      const { state, attempts, reason, value } = result;
      const resultStart = value?.slice(0, shownResult).toWellFormed();
      jobs.push({ id, state, attempts, finishedMs: hlcMs(position.hlc), reason, resultStart });
    }
    const mayHaveMore = i < positions.length - 1 || positions.length === maxSearched;
    const isLast = jobs.length === limit || i === maxSearched - 1 || reads.isLate;
    if (mayHaveMore && isLast) return { jobs, next: cursorOf(position) };
  }
  return { jobs, next: null };
}

/** Whether a result only repeats the previous result. A new owner writes a result again when a client reads it. */
function isRestated({ store, views }: DiagnosisParts, id: string, position: OrderPosition, result: JobResult): boolean {
  const previous = unlessCorrupted(() => {
    for (const other of resultPositions(store, id)) {
      if (compareMessages(other, position) >= 0) continue;
      const body = views.internalEntry(other.origin, other.firstSeq, other.seq)?.body;
      const earlier = body && decodeResult(other, body);
      if (earlier?.group === result.group) return earlier;
    }
    return undefined;
  });
  if (previous === undefined || previous.token.epoch === result.token.epoch) return false;
  return (['state', 'attempts', 'reason', 'value'] as const).every((field) => previous[field] === result[field]);
}
