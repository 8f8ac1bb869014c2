import {
  deadAttemptsIn,
  deadLetterHeaders,
  deadLetterTopic,
  repetitionOf,
} from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { resultsTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { EntryDraft } from '../../../log/entry-draft.ts';
import type { LogPosition } from '../../../log/log-position.ts';
import { type DataCorruption, orCorrupted, unlessCorrupted } from '../../../store/corruption.ts';
import type { KeyValueReader } from '../../../store/key-value.ts';
import { checkedIdAt, prunedRangeAt } from '../../../store/stored-log.ts';
import { positionOf } from '../../../views/postings.ts';
import { resultPositions } from '../../../views/records/job-results.ts';
import type { Views } from '../../../views/views.ts';
import type { Ending, JobResult, ResultReader } from '../../core/jobs/job-result.ts';
import { decodeResult, encodeResult } from '../../core/records/result-bytes.ts';

export interface StoredResultsParts {
  /** Everything that is flushed. */
  readonly store: KeyValueReader;
  readonly views: Pick<Views, 'entry' | 'page' | 'internalEntry'>;
  readonly onCorruption: (corruption: DataCorruption) => void;
}

/** The results of jobs in the logs. */
export class StoredResults implements ResultReader {
  readonly #parts: StoredResultsParts;

  constructor(parts: StoredResultsParts) {
    this.#parts = parts;
  }

  /** Throws `DataCorruption`. */
  draftOf(result: JobResult, author: string): EntryDraft {
    const key = this.#idOf(result);
    const body = encodeResult(result);
    return { topic: resultsTopic, key, author, contentType: 'application/octet-stream', headers: {}, body };
  }

  isErased({ origin, seq }: LogPosition): boolean {
    return unlessCorrupted(() => this.#parts.views.entry(origin, seq) === undefined) === true;
  }

  resultsOf(group: string, job: LogPosition, lastEpoch?: number): readonly JobResult[] | 'damaged' {
    const { store, views, onCorruption } = this.#parts;
    if (prunedRangeAt(store, job.origin, job.seq) !== undefined) return [];
    return orCorrupted(() => {
      const results: JobResult[] = [];
      for (const { origin, firstSeq, seq } of resultPositions(store, this.#idOf(job))) {
        const body = views.internalEntry(origin, firstSeq, seq)?.body;
        const result = body && decodeResult(job, body);
        if (result?.group !== group) continue;
        // One owner writes its results in the order of their tokens.
        if (result.token.epoch === lastEpoch) return [result];
        results.push(result);
      }
      return results;
    }, onCorruption);
  }

  /** Searches as many of the dead letters after the job as one page can. */
  deadLetterOf(group: string, { origin, seq }: LogPosition): Ending | undefined {
    const { views } = this.#parts;
    const headers = unlessCorrupted(() => {
      const job = views.entry(origin, seq);
      // The dead letter of one run does not end a repeated job.
      if (job === undefined || repetitionOf(job.entry.headers) !== undefined) return undefined;
      const after = positionOf(job.entry);
      const filter = { headers: { [deadLetterHeaders.id]: job.id } };
      const { items } = views.page({ topic: deadLetterTopic(group), limit: 1, direction: 'forward', after, filter });
      return items[0]?.entry.headers;
    });
    return headers && { state: 'dead', attempts: deadAttemptsIn(headers), reason: headers[deadLetterHeaders.reason] };
  }

  #idOf({ origin, seq }: LogPosition): string {
    const { store, views, onCorruption } = this.#parts;
    return unlessCorrupted(() => views.entry(origin, seq), onCorruption)?.id ?? checkedIdAt(store, { origin, seq });
  }
}
