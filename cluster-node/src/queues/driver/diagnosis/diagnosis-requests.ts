import type {
  FailedAttempt,
  FinishedJobs,
  FoundLetters,
  LetterSearch,
  LetterSummary,
} from '@grapevine/shared/contracts/queues/diagnosis-api.ts';
import type { ListPart } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { unlessCorrupted } from '../../../store/corruption.ts';
import { GroupState } from '../../core/groups/group-state.ts';
import type { JobFilter } from '../access-filters.ts';
import type { QueueDriver } from '../queue-driver.ts';
import { type FoundJob, findJob } from '../requests/job-statuses.ts';
import type { OwnerRequests } from '../requests/owner-requests.ts';
import type { DiagnosisParts } from './diagnosis-parts.ts';
import { finishedJobs } from './finished-jobs.ts';
import { findLetters, summarizeLetters } from './letter-reasons.ts';
import { PacedReads } from './paced-reads.ts';
import { stacksOf } from './stored-stacks.ts';

interface Parts extends DiagnosisParts {
  readonly driver: Pick<QueueDriver, 'queues' | 'clock'>;
  readonly owner: OwnerRequests;
}

/**
 * Tells operators why jobs fail. It runs at the owner of a group, because that node has all confirmed records. The
 * methods throw like the methods of `WorkerRequests`.
 */
export class DiagnosisRequests {
  readonly #parts: Parts;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Returns the attempts of a job that have a stack trace, newest first; none if `isVisible` refuses the job. */
  async failedAttempts(group: string, id: string, isVisible: JobFilter): Promise<FailedAttempt[]> {
    const job = this.#find(await this.#stateOf(group), id, isVisible);
    if (job === undefined) return [];
    return job.ids
      .flatMap((one) => stacksOf(this.#parts, group, one))
      .sort((a, b) => b.failedMs - a.failedMs)
      .map(({ group: _group, token: _token, ...attempt }) => attempt);
  }

  async finishedJobs(group: string, part: ListPart, isVisible: JobFilter): Promise<FinishedJobs> {
    const reads = this.#reads();
    const state = await this.#stateOf(group);
    return finishedJobs(this.#parts, reads, { ...part, group }, (id) => this.#find(state, id, isVisible) !== undefined);
  }

  /** Counts the unsettled messages of a dead-letter topic, which is also the name of its group. */
  async summarizeLetters(group: string): Promise<LetterSummary> {
    return summarizeLetters(this.#parts, this.#reads(), await this.#stateOf(group));
  }

  async findLetters(group: string, search: LetterSearch): Promise<FoundLetters> {
    return findLetters(this.#parts, this.#reads(), await this.#stateOf(group), search);
  }

  #reads(): PacedReads {
    return new PacedReads(this.#parts.store, this.#parts.driver.clock);
  }

  async #stateOf(group: string): Promise<GroupState> {
    await this.#parts.owner.requireOwnership(group);
    return this.#parts.driver.queues.state(group) ?? new GroupState(group);
  }

  /** A group that was removed and defined again may have results of topics that it does not read any more. */
  #find({ group, rules }: GroupState, id: string, isVisible: JobFilter): FoundJob | undefined {
    const job = unlessCorrupted(() => findJob(this.#parts, group, rules, id, isVisible));
    return typeof job === 'object' ? job : undefined;
  }
}
