import type { Api } from '../transport/api.ts';
import type { JobData } from './lease-jobs.ts';
import { callQueues, jobsPerCall } from './queue-call.ts';

interface Lease {
  /** Undefined once the job has returned, and only waits for its settlement. */
  onLost: (() => void) | undefined;
  /** When the lease ends, as `Date.now()`. */
  endsAtMs: number;
  expiry?: ReturnType<typeof setTimeout>;
}

interface Extended {
  /** The remaining time of each lease. */
  readonly leaseMs: readonly number[];
}

/** The shortest time between extensions, in milliseconds. A lease that nears its limit of 12 hours keeps shrinking. */
const minEveryMs = 300;

/** Extends the leases of a worker's jobs until they are settled, and tells each job if its lease has ended. */
export class HeldLeases {
  readonly #api: Api;
  readonly #group: string;
  /** By receipt. */
  readonly #leases = new Map<string, Lease>();
  readonly #ended: AbortSignal;
  #next: ReturnType<typeof setTimeout> | undefined;
  /** The time between extensions. It follows the shortest lease, because a group's `leaseMs` can change. */
  #everyMs = 0;
  /** The sequence numbers of the last call that was sent, and of the last call whose response was used. */
  #sent = 0;
  #used = 0;

  /** Abort `ended` after the last lease was deleted. */
  constructor(api: Api, group: string, ended: AbortSignal) {
    this.#api = api;
    this.#group = group;
    this.#ended = ended;
    ended.addEventListener('abort', () => clearTimeout(this.#next));
  }

  get size(): number {
    return this.#leases.size;
  }

  /** Calls `onLost` once if the lease ends before the job does. */
  add({ receipt, leaseMs, downloadMs }: JobData, onLost: () => void): void {
    this.#leases.set(receipt, { onLost, endsAtMs: 0 });
    this.#renew(receipt, Date.now() + leaseMs);
    const everyMs = intervalFor(leaseMs);
    if (this.#next === undefined || everyMs < this.#everyMs) this.#extendEvery(everyMs);
    // On a slow link, much of the lease passes during the download. If all of it has passed, an extension could only
    // abort the job, whose late success would still count.
    if (downloadMs > everyMs / 2 && downloadMs < leaseMs) this.#extendAfter(0);
  }

  /**
   * Records that the job has returned. The lease is checked here too, because a job that blocks the thread keeps the
   * expiry timer from firing.
   */
  finish(receipt: string): void {
    const lease = this.#leases.get(receipt);
    if (lease === undefined) return;
    if (Date.now() >= lease.endsAtMs) lose(lease);
    lease.onLost = undefined;
  }

  delete(receipt: string): void {
    clearTimeout(this.#leases.get(receipt)?.expiry);
    this.#leases.delete(receipt);
  }

  #extendEvery(ms: number): void {
    this.#everyMs = ms;
    this.#extendAfter(ms);
  }

  #extendAfter(ms: number): void {
    clearTimeout(this.#next);
    this.#next = this.#leases.size === 0 ? undefined : setTimeout(() => void this.#extend(), ms);
  }

  /**
   * A call without a response does not delay the next call, which gets another connection. The first call is not
   * aborted, because the server may just be slow.
   */
  async #extend(): Promise<void> {
    this.#extendAfter(this.#everyMs / 2);
    if (this.#leases.size === 0) return;
    const call = ++this.#sent;
    const sentMs = Date.now();
    const receipts = [...this.#leases.keys()];
    const options = { signal: this.#ended, retryForMs: this.#everyMs / 2 };
    const calls = [];
    for (let at = 0; at < receipts.length; at += jobsPerCall) {
      const body = { group: this.#group, receipts: receipts.slice(at, at + jobsPerCall) };
      calls.push(callQueues(this.#api, 'Extend', body, options) as Promise<Extended>);
    }
    try {
      const leaseMs = (await Promise.all(calls)).flatMap((response) => response.leaseMs);
      if (call < this.#used) return;
      this.#used = call;
      // Count from the time of sending, because the response may have been delayed on its way back.
      for (const [i, receipt] of receipts.entries()) this.#renew(receipt, sentMs + (leaseMs[i] ?? 0));
      if (call !== this.#sent) return;
      const lengths = Array.from(this.#leases.values(), ({ endsAtMs }) => endsAtMs - sentMs).filter((ms) => ms > 0);
      this.#extendEvery(lengths.length > 0 ? intervalFor(Math.min(...lengths)) : this.#everyMs);
    } catch {
      // The next call may succeed before the leases end.
    }
  }

  #renew(receipt: string, endsAtMs: number): void {
    const lease = this.#leases.get(receipt);
    if (lease === undefined) return;
    clearTimeout(lease.expiry);
    lease.endsAtMs = endsAtMs;
    lease.expiry = setTimeout(() => lose(lease), Math.max(0, endsAtMs - Date.now()));
  }
}

/** A third of a lease leaves time for several attempts to extend it. */
function intervalFor(leaseMs: number): number {
  return Math.max(minEveryMs, Math.floor(leaseMs / 3));
}

function lose(lease: Lease): void {
  const { onLost } = lease;
  lease.onLost = undefined;
  onLost?.();
}
