/** The state of a process that is not ready yet. */
export interface StartingProcess {
  readonly name: string;
  /** Why the process is not ready. */
  readonly reason: string;
  /** CPU time used so far, in milliseconds; undefined if the system does not report it. */
  readonly cpuMs: number | undefined;
  /** Whether the process listens. From then on, CPU time is no sign of progress, because requests use it too. */
  readonly listens: boolean;
}

/** Interval between two checks, in milliseconds. The reported reasons rarely change faster. */
export const checkIntervalMs = 1_000;
/**
 * CPU time that counts as progress, in milliseconds. A process that only waits uses less in a minute. A starting
 * process uses this much immediately, or within seconds on a machine with ten times too much work.
 */
const workMs = 100;

/**
 * Distinguishes a slow start from a start that hangs. A process makes progress if its state changes or if it uses CPU
 * time.
 */
export class StartProgress {
  readonly #reasons = new Map<string, string>();
  readonly #cpuMs = new Map<string, number>();
  #lastMs: number | undefined;
  #idleMs = 0;

  /**
   * Returns for how many milliseconds the start has made no progress. A late check is treated as if it had been on
   * time, because the machine was too busy for this process as well, or asleep.
   */
  idleMsAt(nowMs: number, processes: readonly StartingProcess[]): number {
    const elapsedMs = Math.min(nowMs - (this.#lastMs ?? nowMs), checkIntervalMs);
    this.#lastMs = nowMs;
    // Checks every process, because each check also records its state.
    const isProgress = processes.map((one) => this.#hasProgressed(one)).includes(true);
    this.#idleMs = isProgress ? 0 : this.#idleMs + elapsedMs;
    return this.#idleMs;
  }

  #hasProgressed({ name, reason, cpuMs, listens }: StartingProcess): boolean {
    const isChanged = this.#reasons.get(name) !== reason;
    this.#reasons.set(name, reason);
    if (listens) return isChanged;
    if (cpuMs === undefined) return true;
    const before = this.#cpuMs.get(name);
    // A smaller value belongs to a restarted process.
    const hasWorked = before === undefined || cpuMs < before || cpuMs >= before + workMs;
    if (hasWorked) this.#cpuMs.set(name, cpuMs);
    return isChanged || hasWorked;
  }
}
