import type {
  FailedAttempt,
  FinishedJobs,
  FoundLetters,
  LetterSearch,
  LetterSummary,
} from '@grapevine/shared/contracts/queues/diagnosis-api.ts';
import type { JobChangesResponse, JobStatus, ProgressRequest } from '@grapevine/shared/contracts/queues/job-api.ts';
import type {
  Cancellation,
  CancellationsRequest,
  DeadLetterLease,
} from '@grapevine/shared/contracts/queues/job-control-api.ts';
import type {
  ExtendResponse,
  GroupList,
  GroupReport,
  GroupSettings,
  LeaseResponse,
  ListPart,
  ReplayRequest,
  SettleRequest,
  SettleResponse,
} from '@grapevine/shared/contracts/queues/queue-api.ts';
import type { GroupRules } from '../core/records/records.ts';
import type { Vote, VoteQuestion } from './voters.ts';

/** How a worker waits. */
export interface LeaseWait {
  /** Maximum number of jobs to return. */
  readonly count: number;
  /** Time to wait for the first. */
  readonly waitMs: number;
  /** Aborted when the worker has disconnected. */
  readonly signal: AbortSignal;
  /**
   * The id of the request, to which `abandon` can refer. If workers share the request, it has an id for each of them,
   * and the jobs are in the order of these.
   */
  readonly calls?: readonly string[] | undefined;
}

/** Whether a caller may see a group, which reads these topics. */
export type GroupFilter = (group: string, topics: readonly string[]) => boolean;

/** Whether a caller has a permission for a topic. */
export type TopicFilter = (topic: string) => boolean;

/**
 * Whether a caller may see a message as a job of a group with these rules. An erased message has no author, and its
 * topic is known only if the erasure was requested.
 */
export type JobFilter = (
  rules: Pick<GroupRules, 'topics' | 'keepsResults'>,
  job: { readonly topic: string | undefined; readonly author: string | undefined },
) => boolean;

/** Acts on single jobs. The methods throw like those of `QueueService`. */
export interface JobControl {
  /** Settles a job as cancelled, unless it is settled or `isAllowed` refuses it. */
  cancel(group: string, id: string, isAllowed: JobFilter): Promise<void>;
  /** Returns cancellations of jobs that workers may have, as soon as there are any. */
  cancellations(group: string, request: CancellationsRequest, signal: AbortSignal): Promise<Cancellation[]>;
  /** Leases one message of a dead-letter topic, which is also the name of its group. Throws `DEAD_LETTER_IN_USE`. */
  leaseDeadLetter(group: string, id: string, call: string | undefined): Promise<DeadLetterLease>;
}

/** Tells operators why jobs fail. The methods throw like those of `QueueService`. */
export interface Diagnosis {
  /** Returns the attempts of a job that have a stack trace, newest first; none if `isVisible` refuses the job. */
  failedAttempts(group: string, id: string, isVisible: JobFilter): Promise<FailedAttempt[]>;
  finishedJobs(group: string, part: ListPart, isVisible: JobFilter): Promise<FinishedJobs>;
  /** Counts the unsettled messages of a dead-letter topic, which is also the name of its group. */
  summarizeLetters(group: string): Promise<LetterSummary>;
  findLetters(group: string, search: LetterSearch): Promise<FoundLetters>;
}

/**
 * The work queues of a node for the HTTP layer. Only the owner of a group can serve it: the methods throw `NOT_OWNER`
 * with its name, `NO_QUORUM` if this node reaches too few voters, and `UNAVAILABLE` while the group has no owner.
 */
export interface QueueService {
  /**
   * Whether this node is a voter that still reads the records of the queues, or asks the other voters for the first
   * time.
   */
  readonly isAboutToVote: boolean;
  readonly control: JobControl;
  readonly diagnosis: Diagnosis;
  /**
   * Returns the topics that a group reads, as far as this node knows; none if it was removed. If the group does not
   * exist, returns `ifNew`: the topics with which the caller is about to define it. Waits a little for a node that is
   * starting.
   */
  topicsOf(group: string, ifNew?: readonly string[]): Promise<readonly string[]>;
  /** `principal` names the worker in the reports of the group, also in the next two methods. */
  lease(group: string, wait: LeaseWait, principal: string): Promise<LeaseResponse>;
  settle(group: string, request: SettleRequest, principal: string): Promise<SettleResponse>;
  extend(group: string, receipts: readonly string[], principal: string): Promise<ExtendResponse>;
  reportProgress(group: string, request: ProgressRequest): Promise<void>;
  /** Returns a status for each id. Only results that every later owner shows too are returned. */
  readJobs(group: string, ids: readonly string[], isVisible: JobFilter): Promise<JobStatus[]>;
  /**
   * Returns the jobs that have changed since `readJobs` returned them, as soon as there are any. `after`: the cursor of
   * the last response.
   */
  jobChanges(
    group: string,
    after: string | undefined,
    wait: Pick<LeaseWait, 'waitMs' | 'signal'>,
  ): Promise<JobChangesResponse>;
  /** Takes back the jobs of requests whose responses have reached no worker, and ends those that still wait. */
  abandon(group: string, calls: readonly string[]): Promise<void>;
  /**
   * Changes settings. Throws `GROUP_IN_USE` if the group exists with other topics or another order, and `FORBIDDEN` if
   * `maxDepth` would newly apply to a topic that `mayLimit` refuses.
   */
  define(group: string, settings: GroupSettings, mayLimit: TopicFilter): Promise<void>;
  /** Ends a group; repeating that succeeds. Throws `NO_GROUP` if it never existed, as other methods do from now on. */
  remove(group: string): Promise<void>;
  /** Delivers settled messages again. */
  replay(group: string, request: ReplayRequest): Promise<void>;
  /** Returns the state of a group and its unsettled messages, with the reason why each is waiting. */
  inspect(group: string, part: ListPart): Promise<GroupReport>;
  /** Returns the groups that this node knows and that the caller may see. Any node can serve it. */
  list(part: ListPart, isVisible: GroupFilter): Promise<GroupList>;
  /** Responds to another node that claims groups. */
  vote(request: VoteQuestion): Vote;
  /** Ends all waits of workers, because this node is stopping. */
  endWaits(): void;
}
