import type { JobStatus } from '@grapevine/shared/contracts/queues/job-api.ts';
import { asksForResult, jobAuthorOf, onlyGroupOf } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import type { LocalEntry } from '../../../log/archived-record.ts';
import type { KeyValueReader } from '../../../store/key-value.ts';
import { isHidden } from '../../../views/duplicates.ts';
import type { Views } from '../../../views/views.ts';
import { isSkippedBy } from '../../core/groups/job-filter.ts';
import type { JobQuery, JobState } from '../../core/jobs/job-states.ts';
import type { GroupRules } from '../../core/records/records.ts';
import type { JobFilter } from '../access-filters.ts';

export type JobViews = Pick<Views, 'locate' | 'entry' | 'copiesOfEntry' | 'topicOfMessage'>;

/** Why a message is no job of a group. Clients show these texts. */
const noJobReasons = {
  'other-topic':
    'The group does not read the topic of this message. Define the group with that topic, or add jobs with the option topic.',
  skipped: 'The group skips this message, because of its filter or the header grapevine-group.',
} as const;

export interface FoundJob extends JobQuery {
  /** The ids of all copies of the job. Workers may know the job by any of these ids. */
  readonly ids: readonly string[];
}

type NoJob = keyof typeof noJobReasons | 'unknown' | 'erased';

/**
 * Finds a job of a group by its id, or returns why there is none. A message that the caller may not see is `unknown`.
 * Throws `DataCorruption`.
 */
export function findJob(
  { views, store }: { readonly views: JobViews; readonly store: KeyValueReader },
  group: string,
  rules: Pick<GroupRules, 'topics' | 'filter' | 'keepsResults'>,
  id: string,
  isVisible: JobFilter,
): FoundJob | NoJob {
  const { topics, filter } = rules;
  const position = views.locate(id);
  if (position === undefined) return 'unknown';
  const entry = views.entry(position.origin, position.seq)?.entry;
  if (entry === undefined) {
    return isVisible(rules, { topic: views.topicOfMessage(id), author: undefined }) ? 'erased' : 'unknown';
  }
  const isJob = (one: LocalEntry): boolean =>
    topics.includes(one.topic) && !isSkippedBy(filter, one) && (onlyGroupOf(one.headers) ?? group) === group;
  if (!isVisible(rules, { topic: entry.topic, author: jobAuthorOf(entry) })) return 'unknown';
  if (!isJob(entry)) return topics.includes(entry.topic) ? 'skipped' : 'other-topic';
  const copies = views.copiesOfEntry(entry).filter((copy) => isJob(copy.entry));
  // The idempotency key belongs to a message that is no job of this group.
  if (
    entry.idempotencyKey !== undefined &&
    isHidden(store, entry) &&
    copies.every((copy) => isHidden(store, copy.entry))
  )
    return 'unknown';
  if (copies.length < 2) return { ...queryOf(entry), ids: [id] };
  return { ...queryOf(entry), copies: copies.map((copy) => queryOf(copy.entry)), ids: copies.map((copy) => copy.id) };
}

function queryOf({ origin, seq, headers }: LocalEntry): JobQuery {
  return { origin, seq, keepsResult: asksForResult(headers) };
}

/**
 * Returns the status of a job for clients. If the job waits behind another with the same key, the status does not name
 * that other job, which may belong to another author.
 */
export function statusOf(id: string, job: JobState | NoJob): JobStatus {
  if (job === 'erased' || job === 'unknown') return { id, state: job, attempts: 0 };
  if (typeof job === 'string') return { id, state: 'unknown', attempts: 0, reason: noJobReasons[job] };
  if (job.state === 'erased') return { id, state: job.state, attempts: 0 };
  const { attempts, reason } = job;
  if (job.state !== 'open') return { id, state: job.state, attempts, reason, result: job.value };
  const { why } = job;
  if (why.kind === 'in-flight') return { id, state: 'running', attempts, reason, progress: why.progress };
  // Times that come from the monotonic clock differ by fractions between two reads.
  const atMs = 'atMs' in why ? why.atMs : 'untilMs' in why ? why.untilMs : undefined;
  return { id, state: 'waiting', attempts, reason, why: why.kind, atMs: atMs && Math.round(atMs) };
}
