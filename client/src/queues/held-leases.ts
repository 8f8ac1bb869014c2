import type { Api } from '../transport/api.ts';
import { callQueues, jobsPerCall } from './queue-call.ts';

interface Lease {
  /** Undefined once the job has returned, and only waits for its settlement. */
  onLost: (() => void) | undefined;
  /** When it ends, as `Date.now()`. */
  endsAtMs: number;
  expiry: ReturnType<typeof setTimeout> | undefined;
}

interface Extended {
  /** The remaining time of each lease. */
  readonly leaseMs: readonly number[];
}

/** Extends the leases of a worker's jobs until they are settled, and tells each job if its lease has ended. */
export class HeldLeases {
  readonly #api: Api;
  readonly #group: string;
  /** By receipt. */
  readonly #leases = new Map<string, Lease>();
  readonly #ended: AbortSignal;
  #next: ReturnType<typeof setTimeout> | undefined;
  /** The numbers of the last call, and of the last one whose response was used. */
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
  add(receipt: string, leaseMs: number, onLost: () => void): void {
    this.#leases.set(receipt, { onLost, endsAtMs: 0, expiry: undefined });
    this.#renew(receipt, Date.now() + leaseMs);
    // A third leaves time for several attempts.
    if (this.#next === undefined) this.#extendAfter(leaseMs / 3, leaseMs / 3);
  }

  /** The job has returned. If it has blocked the thread, no timer could tell that its lease has ended. */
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

  #extendAfter(ms: number, everyMs: number): void {
    clearTimeout(this.#next);
    this.#next = this.#leases.size === 0 ? undefined : setTimeout(() => void this.#extend(everyMs), ms);
  }

  /**
   * A call without a response does not delay the next one, which gets another connection. It is not aborted, because
   * the server may just be slow.
   */
  async #extend(everyMs: number): Promise<void> {
    this.#extendAfter(everyMs / 2, everyMs);
    if (this.#leases.size === 0) return;
    const call = ++this.#sent;
    const sentMs = Date.now();
    const receipts = [...this.#leases.keys()];
    const options = { signal: this.#ended, retryForMs: everyMs / 2 };
    const calls = [];
    for (let at = 0; at < receipts.length; at += jobsPerCall) {
      const body = { group: this.#group, receipts: receipts.slice(at, at + jobsPerCall) };
      calls.push(callQueues(this.#api, 'Extend', body, options) as Promise<Extended>);
    }
    try {
      const leaseMs = (await Promise.all(calls)).flatMap((response) => response.leaseMs);
      if (call < this.#used) return;
      this.#used = call;
      // The response may have been on its way for most of that time.
      for (const [i, receipt] of receipts.entries()) this.#renew(receipt, sentMs + (leaseMs[i] ?? 0));
      if (call === this.#sent) this.#extendAfter(everyMs, everyMs);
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

function lose(lease: Lease): void {
  const { onLost } = lease;
  lease.onLost = undefined;
  onLost?.();
}
