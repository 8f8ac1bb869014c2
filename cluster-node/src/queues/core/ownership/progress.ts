/**
 * A wait for the other voters is late after this many milliseconds. A conditional publish needs up to five such waits
 * within 8 s, and on a busy machine each wait takes some tenths of a second at worst.
 */
const lateMs = 1_000;
/** A voter hands over once all its waits have been late for this long, in milliseconds. A takeover takes as long. */
const handOverAfterMs = 3_000;
/**
 * A voter hands over only if another voter is this many times as fast. If all voters are slow, moving slots does not
 * help.
 */
const fasterBy = 4;
/**
 * A voter under load hands over only if a wait takes this many milliseconds, which is half of a caller's time. Its load
 * would move along with its slots, and idle voters, which are timed with small writes, always seem faster.
 */
const lateUnderLoadMs = 4_000;
/**
 * A write of at least this many bytes is treated as load: a healthy voter can take much longer for such a write than
 * for a small write.
 */
const largeBytes = 64 * 1024;
/** A wait says something about a voter for this many milliseconds after its end. */
const recentMs = 3_000;
/** Time without a write after which a voter writes a probe, if its speed is in question, in milliseconds. */
const probeMs = 2_000;
/**
 * A slow voter takes its slots back after this many milliseconds without a late wait. The time doubles with each
 * relapse, because small probes can be quick where real work is not.
 */
const firstProbationMs = 10_000;
const maxProbationMs = 80_000;
/** Handing over again within this many milliseconds after a probation is a relapse. */
const relapseMs = 300_000;

/** A write of this node, on its way to the disks of a majority. */
export interface OpenWrite {
  readonly startedMs: number;
  /** The size of this node's log that includes the write; infinite until the write is flushed. */
  size: number;
}

/**
 * Judges whether a voter is too slow to own slots. The measure is how long the voter waits for a majority, whether the
 * cause is its disk, its CPU or its link. Times are monotonic.
 */
export class Progress {
  #isSlow = false;
  /** In the order of the log. The callers wait for these writes, which limits their number. */
  readonly #writes = new Set<OpenWrite>();
  #largeWriteMs = Number.NEGATIVE_INFINITY;
  #lastWriteEndedMs = Number.NEGATIVE_INFINITY;
  /** The longest wait that was seen in each of the recent seconds. */
  readonly #longestBySecond = new Map<number, number>();
  /** Since when every wait has been late. */
  #lateSinceMs: number | undefined;
  /** Since when no wait has been late. */
  #promptSinceMs: number | undefined;
  #probationMs = firstProbationMs;
  #recoveredMs = Number.NEGATIVE_INFINITY;

  get isSlow(): boolean {
    return this.#isSlow;
  }

  get isWaiting(): boolean {
    return this.#writes.size > 0;
  }

  /**
   * The longest recent wait in milliseconds, which this voter reports to the other voters. Undefined if there was no
   * recent wait.
   */
  get waitMs(): number | undefined {
    return this.#longestBySecond.size === 0 ? undefined : Math.max(...this.#longestBySecond.values());
  }

  /** The caller has to set `size` in the returned object, or to call `failed`. */
  begin(bytes: number, nowMs: number): OpenWrite {
    if (bytes >= largeBytes) this.#largeWriteMs = nowMs;
    const write = { startedMs: nowMs, size: Number.POSITIVE_INFINITY };
    this.#writes.add(write);
    return write;
  }

  /** A write that is refused says nothing about speed. */
  failed(write: OpenWrite, nowMs: number): void {
    this.#end(write, nowMs);
  }

  /** A majority of the voters has this many entries of this node's log. */
  held(size: number, nowMs: number): void {
    const [oldest] = this.#writes;
    if (oldest === undefined || oldest.size > size) return;
    // Only the oldest write is timed. Later writes that end together with it would understate how long the wait was.
    this.#noteWait(oldest.startedMs, nowMs);
    for (const write of this.#writes) if (write.size <= size) this.#end(write, nowMs);
  }

  /**
   * `stalledSinceMs`: since when this node has waited for votes or entries; in the future if it is not waiting.
   * `othersMs`: the `waitMs` of the other voters that are eligible. `isBusy`: whether this node has no spare CPU time.
   */
  review(stalledSinceMs: number, othersMs: readonly number[], nowMs: number, isBusy: boolean): void {
    for (const second of this.#longestBySecond.keys()) {
      if (second < secondOf(nowMs - recentMs)) this.#longestBySecond.delete(second);
    }
    const [oldest] = this.#writes;
    const waitingSinceMs = Math.min(stalledSinceMs, oldest?.startedMs ?? nowMs);
    if (nowMs - waitingSinceMs >= lateMs) {
      this.#noteWait(waitingSinceMs, nowMs);
      const isUnderLoad = isBusy || this.#largeWriteMs >= waitingSinceMs - recentMs;
      const isExcused = isUnderLoad && nowMs - waitingSinceMs < lateUnderLoadMs;
      if (!this.#isSlow && !isExcused && this.#isOutpaced(othersMs, nowMs)) this.#handOver(nowMs);
    } else if (this.#isSlow && nowMs >= (this.#promptSinceMs ?? nowMs) + this.#probationMs) {
      this.#isSlow = false;
      this.#recoveredMs = nowMs;
    }
  }

  /**
   * Whether this voter has to write a probe, only to time the write: to measure its own speed, or so that a late voter
   * has a figure to compare with.
   */
  needsProbe(othersMs: readonly number[], nowMs: number): boolean {
    if (this.isWaiting || nowMs < this.#lastWriteEndedMs + probeMs) return false;
    return this.#isSlow || othersMs.some((ms) => ms >= lateMs);
  }

  #noteWait(startedMs: number, nowMs: number): void {
    const waitedMs = nowMs - startedMs;
    // Two late waits with a long rest between them do not show that the voter stays slow.
    if (waitedMs < lateMs || this.#longestBySecond.size === 0) this.#lateSinceMs = undefined;
    const second = secondOf(nowMs);
    this.#longestBySecond.set(second, Math.max(waitedMs, this.#longestBySecond.get(second) ?? 0));
    if (waitedMs < lateMs) {
      this.#promptSinceMs ??= nowMs;
    } else {
      this.#lateSinceMs ??= startedMs;
      this.#promptSinceMs = undefined;
    }
  }

  #isOutpaced(othersMs: readonly number[], nowMs: number): boolean {
    const hasLasted = nowMs >= (this.#lateSinceMs ?? nowMs) + handOverAfterMs;
    return hasLasted && othersMs.some((ms) => ms < lateMs && ms * fasterBy <= (this.waitMs ?? 0));
  }

  #handOver(nowMs: number): void {
    const isRelapse = nowMs < this.#recoveredMs + relapseMs;
    this.#probationMs = isRelapse ? Math.min(2 * this.#probationMs, maxProbationMs) : firstProbationMs;
    this.#isSlow = true;
  }

  #end(write: OpenWrite, nowMs: number): void {
    this.#writes.delete(write);
    this.#lastWriteEndedMs = nowMs;
  }
}

function secondOf(ms: number): number {
  return Math.floor(ms / 1_000);
}
