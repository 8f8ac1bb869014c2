/**
 * Failures are forgotten after this many milliseconds without another. A peer that has recovered must get its traffic
 * back even if it gets too few calls to prove that.
 */
export const forgetMs = 25_000;
/** A bad peer fails at least this share of the calls that the best peer would have served. */
const badShare = 0.3;
/** The share of failures that even a flawless peer is allowed. */
const flawlessShare = 0.002;
/** The share of failures is that of the last so many calls, or of so many milliseconds if that is fewer. */
const shareMemory = { calls: 200, ms: 10_000 };
/** Weight of the newest call in the expected wait. */
const waitWeight = 0.2;
/** Added to every wait, in milliseconds: between 1 and 3 ms lies more noise than difference. */
const waitFloorMs = 10;

/** How much a failure suggests a bad peer, if the best one fails `share` of its calls: a log-likelihood ratio. */
const evidenceOf = (share: number): number => Math.log(1 + (badShare * (1 - share)) / share);
const fullEvidence = evidenceOf(flawlessShare);
/** What a success takes back, as a part of a failure: 14 successes make up for one. */
const credit = -Math.log(1 - badShare) / fullEvidence;

/**
 * How one of several equal peers has recently served calls, compared with the others. A caller can make calls fail, but
 * cannot choose their peer. So failures that follow a peer are that peer's, and failures that appear at all of them are
 * the caller's.
 *
 * `suspicion` is a cumulative sum (CUSUM: Page, 1954) in units of failures. While another peer is flawless, a failure
 * adds 1. If even the best other one fails 10 % of its calls, it adds 0.26, and successes soon take that back.
 */
export class TrackRecord {
  #suspicion = 0;
  /** When the suspicion last rose from 0. */
  #suspectedMs = 0;
  /** The recent share of failed calls, by which the failures of other peers are weighed. */
  #share = 0;
  #calls = 0;
  #logWait: number | undefined;
  #servedMs = -Infinity;
  #failedMs = -Infinity;

  /** The expected wait; undefined before the first. It is a geometric mean, so one slow call moves it little. */
  get waitMs(): number | undefined {
    return this.#logWait === undefined ? undefined : Math.exp(this.#logWait) - waitFloorMs;
  }

  /** How many times as long a call waits here as at `other`; 1 if one of them has not been measured. */
  slownessAgainst(other: TrackRecord): number {
    return this.#logWait === undefined || other.#logWait === undefined ? 1 : Math.exp(this.#logWait - other.#logWait);
  }

  suspicionAt(nowMs: number): number {
    this.#forget(nowMs);
    return this.#suspicion;
  }

  waited(ms: number): void {
    const sample = Math.log(ms + waitFloorMs);
    this.#logWait = this.#logWait === undefined ? sample : this.#logWait + waitWeight * (sample - this.#logWait);
  }

  succeeded(nowMs: number): void {
    this.#count(0, nowMs);
    this.#servedMs = nowMs;
    this.#suspicion = Math.max(0, this.#suspicion - credit);
  }

  /** `others`: the records of the peers that could have got the call. */
  failed(others: readonly TrackRecord[], nowMs: number): void {
    this.#count(1, nowMs);
    this.#failedMs = nowMs;
    if (this.#suspicion === 0) this.#suspectedMs = nowMs;
    for (const other of others) other.#forget(nowMs);
    const best = Math.min(1, ...others.map((other) => other.#share));
    this.#suspicion += evidenceOf(Math.max(flawlessShare, best)) / fullEvidence;
    if (others.length === 0) return;
    // Suspicion that all peers have is taken from all: their shares take a while to show failures that are everywhere.
    const common = Math.min(this.#suspicion, ...others.map((other) => other.#suspicion));
    for (const record of [this, ...others]) record.#suspicion -= common;
  }

  /**
   * Whether the suspicion has reached `limit`, and another peer has served a call since it began. A peer that gets no
   * calls at all, such as a standby, counts too: only calls can show what it does.
   */
  isMuchWorse(others: readonly TrackRecord[], limit: number, nowMs: number): boolean {
    const isBetter = (other: TrackRecord): boolean =>
      other.#servedMs >= this.#suspectedMs || nowMs - other.#calledMs > forgetMs;
    return this.suspicionAt(nowMs) >= limit && others.some(isBetter);
  }

  /** Gives a peer that was left out another chance, under this much suspicion. */
  retry(suspicion: number, nowMs: number): void {
    this.#suspicion = suspicion;
    this.#failedMs = nowMs;
  }

  get #calledMs(): number {
    return Math.max(this.#servedMs, this.#failedMs);
  }

  #count(failures: 0 | 1, nowMs: number): void {
    this.#forget(nowMs);
    this.#calls = Math.min(shareMemory.calls, this.#calls + 1);
    const weight = Math.min(1, Math.max(1 / this.#calls, (nowMs - this.#calledMs) / shareMemory.ms));
    this.#share += weight * (failures - this.#share);
  }

  #forget(nowMs: number): void {
    if (nowMs - this.#failedMs <= forgetMs) return;
    this.#suspicion = 0;
    this.#share = 0;
  }
}
