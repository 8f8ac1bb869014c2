/**
 * Failures are forgotten after this many milliseconds without another failure. A peer that has recovered must get its
 * traffic back even if it gets too few calls to prove that.
 */
export const forgetMs = 25_000;
/** A bad peer fails at least this share of the calls that the best peer would have served. */
const badShare = 0.3;
/** The share of failures that even a flawless peer is allowed. */
const flawlessShare = 0.002;
/** The share of failures covers the last `calls` calls, or the last `ms` milliseconds if that time had fewer calls. */
const shareMemory = { calls: 200, ms: 10_000 };
/**
 * Settings for a `TrackRecord` with the memory `long`, which does not forget failures by time alone. It also needs
 * `successes` successes in a row, and its share of failures covers at least `calls` calls.
 */
const longMemory = { successes: 5, calls: 50 };
/** A peer is small beside another peer that is meant to get more than twice as many calls, and tiny at eight times. */
const sizeGaps = { small: 2, tiny: 8 };
/** Successes in a row with which a small peer shows that it is better. */
const proofCalls = 8;
/**
 * Factors for the weight of a failure. A failure weighs more at a tiny peer, which has few calls to judge by and is
 * cheap to leave out. An isolated failure weighs less at a large peer, which a small peer can hardly replace.
 */
const factors = { tiny: 1.75, large: 0.5 };
/** Weight of the newest call in the expected wait. */
const waitWeight = 0.2;
/** Added to every wait, in milliseconds: the difference between 1 ms and 3 ms is mostly noise. */
const waitFloorMs = 10;

const isSmall = (size = 1): boolean => size * sizeGaps.small < 1;

/** How much a failure suggests a bad peer, if the best peer fails `share` of its calls: a log-likelihood ratio. */
const evidenceOf = (share: number): number => Math.log(1 + (badShare * (1 - share)) / share);
const fullEvidence = evidenceOf(flawlessShare);
/** How much a success lowers the suspicion, in units of one failure: 14 successes make up for one failure. */
const credit = -Math.log(1 - badShare) / fullEvidence;

/**
 * How one of several equal peers has recently served calls, compared with the other peers. A caller can make calls
 * fail, but cannot choose their peer. So failures that occur only at one peer are blamed on that peer, and failures
 * that occur at all peers are blamed on the caller.
 *
 * `suspicion` is a cumulative sum (CUSUM: Page, 1954) in units of failures. While another peer is flawless, a failure
 * adds 1. If even the best other peer fails 10 % of its calls, a failure adds 0.26, and successes soon take that back.
 *
 * Where peers are not meant to get equally many calls, `sizes` has each other peer's share as a multiple of this peer's
 * share: 0.1 for a peer that gets a tenth as many calls.
 */
export class TrackRecord {
  readonly #hasLongMemory: boolean;
  #suspicion = 0;
  /** When the suspicion last rose from 0. */
  #suspectedMs = 0;
  /** The recent share of failed calls, by which the failures of other peers are weighed. */
  #share = 0;
  /** The share when the suspicion last rose from 0. */
  #usualShare = 0;
  #calls = 0;
  #successesInARow = 0;
  /** When the current run of `proofCalls` successes began, and when the last complete run began. */
  #runMs = -Infinity;
  #provenMs = -Infinity;
  #logWait: number | undefined;
  #servedMs = -Infinity;
  #failedMs = -Infinity;

  /**
   * A long memory adds up failures however rare the calls are. A long memory suits peers that get calls while under
   * suspicion.
   */
  constructor(memory: 'short' | 'long' = 'short') {
    this.#hasLongMemory = memory === 'long';
  }

  /**
   * The expected wait; undefined before the first measurement. The value is a geometric mean, so one slow call moves it
   * little.
   */
  get waitMs(): number | undefined {
    return this.#logWait === undefined ? undefined : Math.exp(this.#logWait) - waitFloorMs;
  }

  /** How many times as long a call waits here as at `other`; 1 if one of the two peers has not been measured. */
  slownessAgainst(other: TrackRecord): number {
    return this.#logWait === undefined || other.#logWait === undefined ? 1 : Math.exp(this.#logWait - other.#logWait);
  }

  /** Returns 0 if the last failure is old, even if the next failure would add to the suspicion. */
  suspicionAt(nowMs: number): number {
    return nowMs - this.#failedMs > forgetMs ? 0 : this.#suspicion;
  }

  /** Whether no earlier failure counts any more. */
  isCleanAt(nowMs: number): boolean {
    this.#forget(nowMs);
    return this.#suspicion === 0;
  }

  waited(ms: number): void {
    const sample = Math.log(ms + waitFloorMs);
    this.#logWait = this.#logWait === undefined ? sample : this.#logWait + waitWeight * (sample - this.#logWait);
  }

  succeeded(nowMs: number): void {
    this.#count(0, nowMs);
    this.#servedMs = nowMs;
    if (this.#successesInARow++ % proofCalls === 0) this.#runMs = nowMs;
    if (this.#successesInARow % proofCalls === 0) this.#provenMs = this.#runMs;
    this.#suspicion = Math.max(0, this.#suspicion - credit);
  }

  /** `others`: the records of the peers that could have got the call. */
  failed(others: readonly TrackRecord[], nowMs: number, sizes: readonly number[] = []): void {
    if (this.isCleanAt(nowMs)) [this.#suspectedMs, this.#usualShare] = [nowMs, this.#share];
    const isSingle = this.#successesInARow > 0;
    this.#count(1, nowMs);
    this.#failedMs = nowMs;
    this.#successesInARow = 0;
    for (const other of others) other.#forget(nowMs);
    // Until its calls show otherwise, a small peer is assumed to fail as often as this peer usually does.
    const shareOf = (other: TrackRecord, index: number): number => {
      const unknown = isSmall(sizes[index]) ? 1 - other.#calls / shareMemory.calls : 0;
      return other.#share + unknown * Math.max(0, this.#usualShare - other.#share);
    };
    const evidence = evidenceOf(Math.max(flawlessShare, Math.min(1, ...others.map(shareOf)))) / fullEvidence;
    const factor = isSingle && sizes.some(isSmall) ? factors.large : 1;
    this.#suspicion += Math.min(1, evidence * (sizes.some((size) => size > sizeGaps.tiny) ? factors.tiny : factor));
    if (others.length === 0) return;
    // Suspicion that all peers have is subtracted from all peers, because their shares of failures take a while to show
    // failures that occur everywhere.
    const common = Math.min(this.#suspicion, ...others.map((other) => other.#suspicion));
    this.#suspicion -= common;
    for (const [index, other] of others.entries()) {
      // The many failures of a large peer must not clear the suspicion of a small peer, and one failure of a small peer
      // stands for many failures.
      const size = sizes[index] ?? 1;
      other.#suspicion -= isSmall(size) ? common * size : common;
      if (isSmall(1 / size)) other.#suspicion /= 2;
    }
  }

  /**
   * Whether the suspicion has reached `limit`, and another peer has served a call since the suspicion began. A small
   * peer must have served several calls in a row. A peer that gets no calls at all, such as a standby, counts too: only
   * calls can show how well that peer works.
   */
  isMuchWorse(others: readonly TrackRecord[], limit: number, nowMs: number, sizes: readonly number[] = []): boolean {
    const isBetter = (other: TrackRecord, index: number): boolean => {
      const isIdle = nowMs - other.#calledMs > forgetMs;
      if (!isSmall(sizes[index])) return other.#servedMs >= this.#suspectedMs || isIdle;
      const isBeyondChance = this.#servedMs < this.#suspectedMs || this.#suspicion >= 2 * limit;
      return other.#provenMs >= this.#suspectedMs || (isIdle && isBeyondChance);
    };
    return this.suspicionAt(nowMs) >= limit && others.some(isBetter);
  }

  /** Gives an excluded peer another chance, and sets its suspicion to `suspicion`. */
  retry(suspicion: number, nowMs: number): void {
    this.#suspicion = suspicion;
    this.#successesInARow = 0;
    this.#failedMs = nowMs;
  }

  get #calledMs(): number {
    return Math.max(this.#servedMs, this.#failedMs);
  }

  #count(failures: 0 | 1, nowMs: number): void {
    this.#forget(nowMs);
    this.#calls = Math.min(shareMemory.calls, this.#calls + 1);
    const byTime = Math.min(this.#hasLongMemory ? 1 / longMemory.calls : 1, (nowMs - this.#calledMs) / shareMemory.ms);
    this.#share += Math.max(1 / this.#calls, byTime) * (failures - this.#share);
  }

  #forget(nowMs: number): void {
    if (nowMs - this.#failedMs <= forgetMs) return;
    if (!this.#hasLongMemory) this.#share = 0;
    if (!this.#hasLongMemory || this.#successesInARow >= longMemory.successes) this.#suspicion = 0;
  }
}
