import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Message } from '@grapevine/shared/contracts/messages/message.ts';
import { type AddedSetting, addedSettings } from '@grapevine/shared/contracts/queues/group-settings.ts';
import type { JobChangesResponse, JobStatus, ProgressRequest } from '@grapevine/shared/contracts/queues/job-api.ts';
import type {
  ExtendResponse,
  GroupList,
  GroupReport,
  GroupSettings,
  Job,
  LeaseResponse,
  ListPart,
  ReplayRequest,
  SettleRequest,
  SettleResponse,
} from '@grapevine/shared/contracts/queues/queue-api.ts';
import {
  asksForResult,
  deadLetterTopic,
  jobAuthorOf,
  jobKeyOf,
  runHeader,
} from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { ClosedLogs } from '../../../closed-logs/closed-logs.ts';
import type { KeyValueReader } from '../../../store/key-value.ts';
import { messageJson } from '../../../views/reading/message-json.ts';
import type { CompleteEntry } from '../../../views/stored-entry.ts';
import { isSettlementAwaited } from '../../core/delivery/awaited-settlements.ts';
import { leaseEndedReason } from '../../core/delivery/suspects.ts';
import type { Delivery, DeliveryOutcome } from '../../core/events.ts';
import type { GroupState } from '../../core/groups/group-state.ts';
import { keyInGroup } from '../../core/groups/key-in-group.ts';
import type { JobQuery, JobState } from '../../core/jobs/job-states.ts';
import type { GroupRules } from '../../core/records/records.ts';
import type { GroupFilter, JobFilter, TopicFilter } from '../access-filters.ts';
import { GroupReports, type GroupReportsParts } from '../backlog/group-reports.ts';
import { type Attempts, WorkerActivity } from '../backlog/worker-activity.ts';
import type { DiagnosisParts } from '../diagnosis/diagnosis-parts.ts';
import { DiagnosisRequests } from '../diagnosis/diagnosis-requests.ts';
import { StackWriter } from '../diagnosis/stored-stacks.ts';
import type { QueueDriver, QueueNode, QueueRequest } from '../queue-driver.ts';
import { isGone } from '../reading/gone-messages.ts';
import type { Vote, VoteQuestion } from '../voters.ts';
import { addedSettingsIn, givenRules } from './given-rules.ts';
import { JobControlRequests } from './job-control-requests.ts';
import { type Found, JobMessages, type JobMessagesParts } from './job-messages.ts';
import { findJob, statusOf } from './job-statuses.ts';
import { noQuorum, OwnerRequests } from './owner-requests.ts';
import { fencingToken, parseReceipt, receiptText } from './receipts.ts';
import { SettlementBatches } from './settlement-batches.ts';

/** How a worker waits. */
export interface LeaseWait {
  /** Maximum number of jobs to return. */
  readonly count: number;
  /** Time to wait for the first job. */
  readonly waitMs: number;
  /** Aborted when the worker has disconnected. */
  readonly signal: AbortSignal;
  /**
   * The id of the request, to which `abandon` can refer. If workers share the request, it has an id for each of them,
   * and the jobs are in the order of these ids.
   */
  readonly calls?: readonly string[] | undefined;
}

export interface WorkerRequestsParts extends JobMessagesParts {
  readonly driver: QueueDriver;
  readonly node: Pick<QueueNode, 'append' | 'bodies' | 'members' | 'suspect'>;
  readonly views: JobMessagesParts['views'] & DiagnosisParts['views'];
  readonly newQueues: GroupReportsParts['newQueues'];
  readonly closedLogs: Pick<ClosedLogs, 'summarise'>;
  /** Everything that is flushed. */
  readonly store: KeyValueReader;
}

/**
 * The work queues of a node for the HTTP layer. Only the owner of a group can serve it: the methods throw `NOT_OWNER`
 * with the owner's name, `NO_QUORUM` if this node reaches too few voters, and `UNAVAILABLE` while the group has no
 * owner.
 */
export class WorkerRequests {
  readonly control: JobControlRequests;
  readonly diagnosis: DiagnosisRequests;
  readonly #parts: WorkerRequestsParts;
  readonly #owner: OwnerRequests;
  readonly #reports: GroupReports;
  readonly #stacks: StackWriter;
  readonly #messages: JobMessages;
  readonly #activity: WorkerActivity;
  readonly #stop = new AbortController();
  readonly #settlements = new SettlementBatches(async (group, settlements) => {
    const response = await this.#owner.confirmed({ type: 'settle', group, settlements });
    return response.type === 'settled' ? response.results : [];
  });

  constructor(parts: WorkerRequestsParts) {
    this.#parts = parts;
    this.#activity = new WorkerActivity(parts.driver.clock);
    this.#owner = new OwnerRequests(parts);
    this.#reports = new GroupReports(parts, this.#activity);
    this.#messages = new JobMessages(parts);
    this.#stacks = new StackWriter(parts);
    this.diagnosis = new DiagnosisRequests({ ...parts, owner: this.#owner });
    parts.driver.onFailure = ({ group, reason }) => {
      if (reason === leaseEndedReason) this.#activity.noteEndedLease(group);
    };
    this.control = new JobControlRequests({
      ...parts,
      stopping: this.#stop.signal,
      owner: this.#owner,
      readJob: async (group, delivery) =>
        this.#jobOf(group, delivery, (await this.#messages.read([group], [delivery]))[0]),
    });
  }

  get isAboutToVote(): boolean {
    return this.#parts.driver.isAboutToVote;
  }

  /** Returns the groups that read a topic, as far as this node knows. Waits a little for a node that is starting. */
  async groupsReading(topic: string): Promise<readonly GroupState[]> {
    const { driver } = this.#parts;
    if (!driver.hasStarted) await this.#owner.waitForStart();
    return [...driver.queues.known.groups.reading(topic)];
  }

  /**
   * Returns the topics that a group reads, as far as this node knows; none if it was removed. If the group does not
   * exist, returns `ifNew`: the topics with which the caller is about to define it. Waits a little for a node that is
   * starting.
   */
  async topicsOf(group: string, ifNew?: readonly string[]): Promise<readonly string[]> {
    const { driver } = this.#parts;
    if (!driver.hasStarted) await this.#owner.waitForStart();
    const state = driver.queues.state(group);
    const exists = state?.isNew === false;
    // The owner may have confirmed a definition that has not arrived here. Without it, the caller would be refused for
    // the wrong topics.
    if (!exists) this.#owner.requireNoOtherOwner(group);
    return (exists ? undefined : ifNew) ?? state?.rules.topics ?? [group];
  }

  /** `principal` names the worker in the reports of the group, as in `settle` and `extend`. */
  async lease(
    group: string,
    { count, waitMs, signal, calls = [] }: LeaseWait,
    principal: string,
  ): Promise<LeaseResponse> {
    const { clock } = this.#parts.driver;
    const deadlineMs = clock.monotonicMs() + waitMs;
    const leftMs = (): number => Math.max(0, deadlineMs - clock.monotonicMs());
    const signals = [signal, this.#stop.signal];
    for (;;) {
      const timeoutMs = (): number => (this.#parts.driver.isWorthWaiting(group) ? leftMs() : 0);
      const request = (): QueueRequest => ({ type: 'lease', group, count, timeoutMs: timeoutMs(), calls });
      const response = await this.#activity.waitFor(group, principal, this.#owner.request(request, waitMs, signals));
      if (response.type !== 'leased') return { jobs: [] };
      const { deliveries } = response;
      if (!(await this.#parts.driver.awaitReplicasOf(deliveries))) {
        this.#release(group, deliveries);
        throw noQuorum(this.#parts.driver);
      }
      this.#parts.driver.jobChanges.noteJobs(group, deliveries);
      const topics = this.#parts.driver.queues.state(group)?.rules.topics ?? [];
      const stored = await this.#messages.read(topics, deliveries);
      const jobs: Job[] = [];
      let used = 0;
      for (const delivery of deliveries.slice(0, signal.aborted ? 0 : stored.length)) {
        const job = this.#jobOf(group, delivery, stored[used++]);
        if (job !== undefined) jobs.push(job);
        // Jobs are matched with `calls` by position. After a missing job, the next job would go to a worker that cannot
        // abandon it.
        else if (calls.length > 1) break;
      }
      this.#release(group, deliveries.slice(used));
      if (jobs.length > 0 || leftMs() === 0 || signals.some(({ aborted }) => aborted)) return { jobs };
      // Thousands of messages in a row may be unreadable, so other work of the node continues between the tries.
      await nextTurn();
    }
  }

  async settle(group: string, { settlements }: SettleRequest, principal: string): Promise<SettleResponse> {
    const parsed = settlements.map((one) => ({ receipt: parseReceipt(one.receipt), outcome: outcomeOf(one) }));
    const results = await this.#settlements.settle(group, parsed);
    this.#activity.noteSettlement(group, principal, attemptsIn(settlements, results));
    const withStacks = settlements.filter((one, i) => 'stack' in one && results[i] === 'settled');
    if (withStacks.length > 0) await this.#stacks.store(group, principal, withStacks);
    return { results };
  }

  async extend(group: string, receipts: readonly string[], principal: string): Promise<ExtendResponse> {
    this.#activity.noteExtension(group, principal);
    const response = await this.#owner.confirmed({ type: 'extend', group, receipts: receipts.map(parseReceipt) });
    return { leaseMs: response.type === 'extended' ? [...response.leaseMs] : [] };
  }

  async reportProgress(group: string, request: ProgressRequest): Promise<void> {
    const reports = request.reports.map(({ receipt, progress }) => ({ receipt: parseReceipt(receipt), progress }));
    await this.#owner.confirmed({ type: 'progress', group, reports });
    this.#parts.driver.jobChanges.noteJobs(
      group,
      reports.map(({ receipt }) => receipt),
    );
  }

  /** Returns a status for each id. Only results that every later owner shows too are returned. */
  async readJobs(group: string, ids: readonly string[], isVisible: JobFilter): Promise<JobStatus[]> {
    const { driver } = this.#parts;
    const topics = await this.topicsOf(group);
    this.#owner.requireNoOtherOwner(group);
    const rules = { ...driver.queues.state(group)?.rules, topics };
    const found = ids.map((id) => ({ id, job: findJob(this.#parts, group, rules, id, isVisible) }));
    const jobs = found.flatMap(({ id, job }) => {
      if (typeof job === 'string') return [];
      for (const position of job.copies ?? [job]) driver.jobChanges.watch(group, position, id);
      return [job];
    });
    // A caller without a job in the group must not cause it to get an owner. A removed group has no topics, and its
    // owner is asked in order to report the removal.
    const states = jobs.length === 0 && topics.length > 0 ? [] : [...(await this.#statesOf(group, jobs))];
    return found.map(({ id, job }) => statusOf(id, typeof job === 'string' ? job : (states.shift() ?? 'unknown')));
  }

  /**
   * Returns the jobs that have changed since `readJobs` returned them, as soon as there are any. `after`: the cursor of
   * the last response.
   */
  async jobChanges(
    group: string,
    after: string | undefined,
    { waitMs, signal }: Pick<LeaseWait, 'waitMs' | 'signal'>,
  ): Promise<JobChangesResponse> {
    await this.#statesOf(group, []);
    return this.#parts.driver.jobChanges.wait(group, after, waitMs, AbortSignal.any([signal, this.#stop.signal]));
  }

  /** Takes back the jobs of requests whose responses have reached no worker, and ends the requests that still wait. */
  async abandon(group: string, calls: readonly string[]): Promise<void> {
    const { driver } = this.#parts;
    await this.#owner.confirmed({ type: 'abandon', group, calls });
    // If this node is cut off, the next owner may know the leases but not their release. The BFF has to tell the next
    // owner too.
    if (!driver.queues.mayDeliver(group, driver.now().monotonicMs)) throw noQuorum(driver);
  }

  /**
   * Changes settings. Throws `GROUP_IN_USE` if the group exists with other topics or another order, and `FORBIDDEN` if
   * `maxDepth` would newly apply to a topic that `mayLimit` refuses.
   */
  async define(group: string, given: GroupSettings, mayLimit: TopicFilter, requireCaller?: () => void): Promise<void> {
    const { skipBeforeMs, ...settings } = given;
    const dead = deadLetterTopic(group);
    if (settings.topics?.includes(dead) === true) {
      throw new GrapevineError('INVALID_ARGUMENT', `topics: a group cannot read its own dead letters, ${dead}.`);
    }
    const rules = givenRules(settings);
    for (const name of addedSettingsIn(settings)) await this.#requireKnownToVoters(name);
    await this.#owner.confirmed({ type: 'define', group, rules, skipBeforeMs, mayLimit }, requireCaller);
  }

  /**
   * Removes a group; repeating that succeeds. Throws `NO_GROUP` if it never existed, as other methods do afterwards.
   */
  async remove(group: string, requireCaller?: () => void): Promise<void> {
    // A new queue is listed like a group. The queue has to become a group before it can be removed.
    if (this.#parts.newQueues.names().includes(group)) await this.define(group, {}, () => false, requireCaller);
    await this.#owner.confirmed({ type: 'remove', group }, requireCaller);
  }

  /** Delivers settled messages again. */
  async replay(group: string, { fromMs }: ReplayRequest, requireCaller?: () => void): Promise<void> {
    await this.#owner.confirmed({ type: 'replay', group, fromMs }, requireCaller);
  }

  /** Returns the state of a group and its unsettled messages, with the reason why each is waiting. */
  async inspect(group: string, part: ListPart): Promise<GroupReport> {
    await this.#owner.requireOwnership(group);
    const { driver } = this.#parts;
    // Otherwise every message would seem to wait for a worker.
    if (!driver.hasQuorum || !driver.isWorthWaiting(group)) throw noQuorum(driver);
    return this.#reports.report(group, part);
  }

  /** Returns the groups that this node knows and that the caller may see. Any node can serve it. */
  list(part: ListPart, isVisible: GroupFilter): Promise<GroupList> {
    return this.#reports.list(part, isVisible);
  }

  /** Responds to another node that claims groups. */
  vote(request: VoteQuestion): Vote {
    const { driver, closedLogs } = this.#parts;
    const vote = driver.vote(request);
    return { ...vote, vector: closedLogs.summarise(vote.vector) };
  }

  /** Ends all waits of workers, because this node is stopping. */
  endWaits(): void {
    this.#stop.abort();
  }

  async #statesOf(group: string, jobs: readonly JobQuery[]): Promise<readonly JobState[]> {
    const { driver } = this.#parts;
    const response = await this.#owner.confirmed({ type: 'read-jobs', group, jobs });
    // Another node may own the group by now.
    if (!driver.isWorthWaiting(group)) throw noQuorum(driver);
    return response.type === 'jobs' ? response.states : [];
  }

  /** Any voter can become the owner of a group, and a voter of an earlier release would not follow this setting. */
  async #requireKnownToVoters(name: AddedSetting): Promise<void> {
    const old = await this.#parts.driver.voters.lacking(name);
    if (old.length === 0) return;
    throw new GrapevineError(
      'INVALID_ARGUMENT',
      `${name}: expected release ${addedSettings[name]} on all voters; upgrade ${old.join(', ')} first.`,
    );
  }

  /** Returns jobs to the group, because their worker has disconnected or its response has no space for them. */
  #release(group: string, deliveries: readonly Delivery[]): void {
    if (deliveries.length === 0) return;
    const settlements = deliveries.map((receipt) => ({ receipt, outcome: { kind: 'release' } }) as const);
    void this.#parts.driver.request({ type: 'settle', group, settlements });
  }

  /** Returns undefined for a message that cannot be delivered: it was erased since, or has to be repaired first. */
  #jobOf(group: string, delivery: Delivery, stored: Found<CompleteEntry>): Job | undefined {
    const { token, attempt, runMs, leaseMs } = delivery;
    const hasEnded =
      stored === undefined ||
      (stored !== 'damaged' && runMs !== undefined && isGone(this.#parts, group, delivery, runMs));
    if (hasEnded || stored === 'damaged') {
      const outcome: DeliveryOutcome = { kind: hasEnded ? 'gone' : 'unreadable' };
      void this.#parts.driver.request({ type: 'settle', group, settlements: [{ receipt: delivery, outcome }] });
      return undefined;
    }
    const { queues } = this.#parts.driver;
    const rules = queues.state(group)?.rules;
    const message = jobMessage(stored, rules, runMs);
    const { idempotencyKey } = stored.entry;
    const job: Job = { message, receipt: receiptText(delivery), fencingToken: fencingToken(token), attempt, leaseMs };
    const isAsked = asksForResult(message.headers) || rules?.keepsResults;
    const keepsResult = isAsked === true && runMs === undefined;
    if (keepsResult) job.keepsResult = true;
    const inFlight = queues.inFlight(group) ?? Number.POSITIVE_INFINITY;
    const delivered = { attempt, runMs, keepsResult, hasKey: message.key !== null, inFlight };
    if (rules !== undefined && !isSettlementAwaited(delivered, rules)) job.maySettleLater = true;
    return idempotencyKey === undefined ? job : { ...job, idempotencyKey };
  }
}

/** The message as its worker gets it. `runMs`: the time of this run, if it is repeated. */
function jobMessage(stored: CompleteEntry, rules: GroupRules | undefined, runMs: number | undefined): Message {
  const message = messageJson(stored);
  const key = keyInGroup(rules, jobKeyOf(message)) ?? null;
  const author = jobAuthorOf(message);
  if (runMs === undefined)
    return key === message.key && author === message.author ? message : { ...message, key, author };
  return { ...message, key, author, headers: { ...message.headers, [runHeader]: new Date(runMs).toISOString() } };
}

function outcomeOf(settlement: SettleRequest['settlements'][number]): DeliveryOutcome {
  if (settlement.outcome === 'done') return { kind: 'done', result: settlement.result };
  if (settlement.outcome === 'release') return { kind: 'release' };
  const { outcome: kind, reason } = settlement;
  if (kind === 'reject') return { kind, reason };
  return { kind, reason, delayMs: settlement.delayMs, isPostponed: settlement.postpone === true };
}

/** A job that is released or postponed has not failed. */
function attemptsIn(settlements: SettleRequest['settlements'], results: SettleResponse['results']): Attempts {
  const attempts = { done: 0, failed: 0 };
  settlements.forEach((one, i) => {
    if (results[i] !== 'settled') return;
    if (one.outcome === 'done') attempts.done++;
    else if (one.outcome === 'reject' || (one.outcome === 'retry' && one.postpone !== true)) attempts.failed++;
  });
  return attempts;
}
