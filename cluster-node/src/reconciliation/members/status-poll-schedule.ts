import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { backoffMs } from '@grapevine/shared/resilience/backoff.ts';

/**
 * Time between two status polls while no member starts or stops, in milliseconds. Each costs one request to every
 * member, and operators learn of a wrong clock this much later.
 */
const statusPollMs = 10_000;
/** While a member gossips but does not respond, as in its first moments, status polls come sooner. */
const retryMs = { firstMs: 100, maxMs: statusPollMs };

/** A member that gossips. `bootEpoch` tells the member's restarts apart. */
interface MemberProcess {
  readonly name: string;
  readonly bootEpoch: number;
}

/** Says when the next status poll is due. */
export class StatusPollSchedule {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #dueMs = Number.NEGATIVE_INFINITY;
  /** Status polls in a row at which a reachable member has not responded. */
  #retries = 0;
  #processes = '';

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  get dueInMs(): number {
    return this.#dueMs - this.#clock.monotonicMs();
  }

  /** Makes a status poll due if a member has started or stopped. Its settings can change only with a restart. */
  noteReachable(members: readonly MemberProcess[]): void {
    const processes = members.map(({ name, bootEpoch }) => `${name} ${bootEpoch}`).join();
    if (processes === this.#processes) return;
    this.#processes = processes;
    this.#retries = 0;
    this.#dueMs = Number.NEGATIVE_INFINITY;
  }

  /** `isResponseMissing`: whether a reachable member has not responded. */
  noteStatusPoll(isResponseMissing: boolean): void {
    this.#dueMs = this.#clock.monotonicMs() + (isResponseMissing ? backoffMs(retryMs, this.#retries) : statusPollMs);
    this.#retries = isResponseMissing ? this.#retries + 1 : 0;
  }
}
