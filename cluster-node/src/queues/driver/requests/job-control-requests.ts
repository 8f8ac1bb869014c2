import type {
  Cancellation,
  CancellationsRequest,
  DeadLetterLease,
} from '@grapevine/shared/contracts/queues/job-control-api.ts';
import type { Job } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { isDeadLetterTopic } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { KeyValueReader } from '../../../store/key-value.ts';
import type { Delivery } from '../../core/events.ts';
import type { JobFilter } from '../access-filters.ts';
import type { QueueDriver } from '../queue-driver.ts';
import { type FoundJob, findJob, type JobViews } from './job-statuses.ts';
import type { OwnerRequests } from './owner-requests.ts';
import { fencingToken } from './receipts.ts';
import { RecentCancellations } from './recent-cancellations.ts';

export interface JobControlParts {
  readonly driver: Pick<QueueDriver, 'queues' | 'clock'>;
  readonly views: JobViews;
  /** Everything that is flushed. */
  readonly store: KeyValueReader;
  /** Aborted when this node stops. */
  readonly stopping: AbortSignal;
  readonly owner: OwnerRequests;
  /** Returns undefined, and ends the lease, if the message cannot be read. */
  readonly readJob: (group: string, delivery: Delivery) => Promise<Job | undefined>;
}

/** How often a request that waits for cancellations checks that this node still owns the group, in milliseconds. */
const ownerCheckMs = 2_000;

/** Serves the requests about single jobs at this node. The methods throw like the methods of `WorkerRequests`. */
export class JobControlRequests {
  readonly #parts: JobControlParts;
  readonly #cancellations: RecentCancellations;

  constructor(parts: JobControlParts) {
    this.#parts = parts;
    this.#cancellations = new RecentCancellations(parts.driver.clock);
  }

  /** Settles a job as cancelled, unless it is settled or `isAllowed` refuses it. */
  async cancel(group: string, id: string, isAllowed: JobFilter): Promise<void> {
    const job = await this.#find(group, id, isAllowed);
    if (job === undefined) return;
    const position = { origin: job.origin, seq: job.seq };
    const response = await this.#parts.owner.confirmed({ type: 'cancel-job', group, position });
    if (response.type !== 'job-cancelled' || response.token === undefined) return;
    for (const one of job.ids) this.#cancellations.add(group, { id: one, fencingToken: fencingToken(response.token) });
  }

  /** Returns cancellations of jobs that workers may have, as soon as there are any. */
  async cancellations(
    group: string,
    { after, waitMs }: CancellationsRequest,
    signal: AbortSignal,
  ): Promise<Cancellation[]> {
    const { stopping, driver } = this.#parts;
    const deadlineMs = driver.clock.monotonicMs() + waitMs;
    for (;;) {
      await this.#parts.owner.requireOwnership(group);
      const leftMs = Math.max(0, Math.ceil(deadlineMs - driver.clock.monotonicMs()));
      const found = await this.#cancellations.after(group, BigInt(after), Math.min(leftMs, ownerCheckMs), [
        signal,
        stopping,
      ]);
      if (found.length > 0 || leftMs <= ownerCheckMs || signal.aborted) return found;
      if (stopping.aborted) throw new GrapevineError('UNAVAILABLE', 'This node is stopping.', { retryAfterSeconds: 1 });
    }
  }

  /** Leases one message of a dead-letter topic, which is also the name of its group. Throws `DEAD_LETTER_IN_USE`. */
  async leaseDeadLetter(group: string, id: string, call: string | undefined): Promise<DeadLetterLease> {
    const letter = await this.#find(group, id, (_, job) => job.topic === group && isDeadLetterTopic(group));
    if (letter === undefined) return {};
    const position = { origin: letter.origin, seq: letter.seq };
    const response = await this.#parts.owner.confirmed({ type: 'lease-job', group, position, call });
    const [delivery] = response.type === 'leased' ? response.deliveries : [];
    if (delivery === undefined) return {};
    const job = await this.#parts.readJob(group, delivery);
    if (job !== undefined) return { job };
    throw new GrapevineError('UNAVAILABLE', 'The dead letter cannot be read at present.', { retryAfterSeconds: 5 });
  }

  async #find(group: string, id: string, isVisible: JobFilter): Promise<FoundJob | undefined> {
    const { driver } = this.#parts;
    await this.#parts.owner.requireOwnership(group);
    const job = findJob(this.#parts, group, driver.queues.state(group)?.rules ?? { topics: [group] }, id, isVisible);
    return typeof job === 'string' ? undefined : job;
  }
}
