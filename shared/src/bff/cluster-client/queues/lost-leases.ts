import { setTimeout as pause } from 'node:timers/promises';
import { limits } from '../../../contracts/limits.ts';
import { GrapevineError } from '../../../errors/grapevine-error.ts';
import type { Caller } from '../caller.ts';

/** Time between two attempts to reach the owner, in milliseconds. */
const retryMs = 500;
/** Attempts for one report. By then, a lease of the usual length has ended anyway. */
const maxAttempts = 60;
/**
 * The most lost calls of one group that can wait to be reported: as many as the group can have jobs in flight. Further
 * calls are not reported, and their jobs are delivered again when their leases end.
 */
const maxWaiting = limits.inFlight;
/** Groups with a report in progress, each of which takes a request. */
const maxGroups = 1_000;

/** Tells the owner of a group to take back the jobs of these calls. */
export type Abandon = (caller: Caller, group: string, calls: readonly string[]) => Promise<unknown>;

/**
 * Reports calls for jobs that got no response. The node may have served them, or may still do so, and their jobs would
 * reach no worker.
 */
export class LostLeases {
  readonly #abandon: Abandon;
  readonly #reports = new Map<string, { readonly calls: string[]; readonly done: Promise<void> }>();

  constructor(abandon: Abandon) {
    this.#abandon = abandon;
  }

  /** Resolves when the owner has the report, or cannot be reached. Never rejects. */
  report({ identity }: Caller, group: string, call: string): Promise<void> {
    const running = this.#reports.get(group);
    if (running !== undefined) {
      if (running.calls.length < maxWaiting) running.calls.push(call);
      return running.done;
    }
    if (this.#reports.size >= maxGroups) return Promise.resolve();
    const calls = [call];
    const done = this.#send({ identity }, group, calls);
    this.#reports.set(group, { calls, done });
    return done;
  }

  async #send(caller: Caller, group: string, calls: string[]): Promise<void> {
    for (let failures = 0; calls.length > 0 && failures < maxAttempts; ) {
      const some = [...calls];
      try {
        await this.#abandon(caller, group, some);
        calls.splice(0, some.length);
      } catch (error) {
        if (!(error instanceof GrapevineError) || error.status < 500) break;
        failures++;
        await pause(retryMs, undefined, { ref: false });
      }
    }
    this.#reports.delete(group);
  }
}
