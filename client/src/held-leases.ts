import type { Api } from './api.ts';

interface Lease {
  /** Undefined once the job has returned, and only waits for its settlement. */
  lost: AbortController | undefined;
  expiry: ReturnType<typeof setTimeout> | undefined;
}

/** Extends the leases of a worker's jobs until they are settled, and tells each job if its lease has ended. */
export class HeldLeases {
  readonly #api: Api;
  readonly #group: string;
  /** By receipt. */
  readonly #leases = new Map<string, Lease>();
  readonly #stop = new AbortController();
  #next: ReturnType<typeof setTimeout> | undefined;
  /** The numbers of the last call, and of the last one whose response was used. */
  #sent = 0;
  #used = 0;

  constructor(api: Api, group: string) {
    this.#api = api;
    this.#group = group;
  }

  get size(): number {
    return this.#leases.size;
  }

  /** Returns a signal that is aborted when the lease ends. */
  add(receipt: string, leaseMs: number): AbortSignal {
    const lost = new AbortController();
    this.#leases.set(receipt, { lost, expiry: undefined });
    this.#renew(receipt, leaseMs);
    // A third leaves time for several attempts.
    if (this.#next === undefined) this.#extendAfter(leaseMs / 3, leaseMs / 3);
    return lost.signal;
  }

  /** The job has returned, so its signal is not aborted any more. */
  finish(receipt: string): void {
    const lease = this.#leases.get(receipt);
    if (lease !== undefined) lease.lost = undefined;
  }

  delete(receipt: string): void {
    clearTimeout(this.#leases.get(receipt)?.expiry);
    this.#leases.delete(receipt);
  }

  /** Call this after the last lease was deleted. */
  stop(): void {
    this.#stop.abort();
    clearTimeout(this.#next);
  }

  #extendAfter(ms: number, everyMs: number): void {
    clearTimeout(this.#next);
    this.#next = this.#leases.size === 0 ? undefined : setTimeout(() => void this.#extend(everyMs), ms);
  }

  /** A call without a response does not delay the next one, which gets another connection. It is not aborted, because the server may just be slow. */
  async #extend(everyMs: number): Promise<void> {
    this.#extendAfter(everyMs / 2, everyMs);
    if (this.#leases.size === 0) return;
    const call = ++this.#sent;
    const receipts = [...this.#leases.keys()];
    try {
      const options = { signal: this.#stop.signal, retryForMs: everyMs / 2 };
      const response = await this.#api.post('/grapevine.v1.Queues/Extend', { group: this.#group, receipts }, options);
      if (call < this.#used) return;
      this.#used = call;
      const { leaseMs } = response as { leaseMs: readonly number[] };
      for (const [i, receipt] of receipts.entries()) this.#renew(receipt, leaseMs[i] ?? 0);
      if (call === this.#sent) this.#extendAfter(everyMs, everyMs);
    } catch {
      // The next call may succeed before the leases end.
    }
  }

  #renew(receipt: string, leaseMs: number): void {
    const lease = this.#leases.get(receipt);
    if (lease === undefined) return;
    clearTimeout(lease.expiry);
    lease.expiry = setTimeout(() => lease.lost?.abort(), leaseMs);
  }
}
