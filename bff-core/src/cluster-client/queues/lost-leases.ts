import { limits } from '@grapevine/shared/contracts/limits.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Caller } from '../caller.ts';

/** Time between two attempts to reach the owner, in milliseconds. */
const retryMs = 500;
/** The most attempts for one report. After that many, a lease of the usual length has ended anyway. */
const maxAttempts = 60;
/**
 * The most lost calls of one group that can wait to be reported: as many as the group can have jobs in flight.
 * Additional calls are not reported, and their jobs are delivered again when their leases end.
 */
const maxWaiting = limits.inFlight;
/** Groups with a report in progress, each of which takes a request. */
const maxGroups = 1_000;

/** Tells the owner of a group to take back the jobs of these calls. */
export type Abandon = (caller: Caller, group: string, calls: readonly string[]) => Promise<unknown>;

interface LostCall {
  readonly identity: Caller['identity'];
  readonly call: string;
}

/**
 * Reports calls for jobs that got no response. The node may have leased jobs for these calls, or may still do so, and
 * these jobs would reach no worker.
 */
export class LostLeases {
  readonly #clock: Clock;
  readonly #abandon: Abandon;
  readonly #reports = new Map<string, { readonly calls: Set<LostCall>; readonly done: Promise<void> }>();

  constructor(clock: Clock, abandon: Abandon) {
    this.#clock = clock;
    this.#abandon = abandon;
  }

  /** Resolves when the owner has the report, or cannot be reached. Never rejects. */
  report({ identity }: Caller, group: string, call: string): Promise<void> {
    const running = this.#reports.get(group);
    if (running !== undefined) {
      if (running.calls.size < maxWaiting) running.calls.add({ identity, call });
      return running.done;
    }
    if (this.#reports.size >= maxGroups) return Promise.resolve();
    const calls = new Set([{ identity, call }]);
    const done = this.#send(group, calls);
    this.#reports.set(group, { calls, done });
    return done;
  }

  /**
   * Reports all lost calls of a group together, with the identity of the first call's caller. If the owner refuses the
   * report, only the calls of that principal are dropped.
   */
  async #send(group: string, calls: Set<LostCall>): Promise<void> {
    let failures = 0;
    for (let [first] = calls; first !== undefined && failures < maxAttempts; [first] = calls) {
      const { identity } = first;
      const some = [...calls];
      const ids = some.map(({ call }) => call);
      try {
        await this.#abandon({ identity }, group, ids);
        for (const one of some) calls.delete(one);
      } catch (error) {
        if (error instanceof GrapevineError && error.status >= 500) {
          failures++;
          await new Promise<void>((resolve) => this.#clock.setTimer(resolve, retryMs).unref());
        } else {
          for (const one of calls) if (one.identity.subject === identity.subject) calls.delete(one);
        }
      }
    }
    this.#reports.delete(group);
  }
}
