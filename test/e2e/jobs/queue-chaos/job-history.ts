import { compareTokens, type Token } from '@grapevine/cluster-node/queues/core/records/records.ts';

interface Run {
  readonly token: Token;
  readonly attempt: number;
}

/** Why jobs ran more than once. */
export interface Repetitions {
  /** The worker died, was too slow, or reported a failure. */
  failedAttempt: number;
  /** Their owner died. The next one does not know the deliveries of its predecessor. */
  newOwner: number;
}

/**
 * What workers reported about jobs, by their places in the logs. Tokens give the order of deliveries, whenever the
 * reports arrive.
 */
export class JobHistory {
  readonly #runs = new Map<string, Run[]>();
  readonly #settled = new Map<string, Token>();
  readonly #bodies = new Set<string>();

  /** Adds a line of a worker. */
  add(line: string): void {
    const [what, ...items] = line.split(' ');
    for (const item of items) {
      const [receipt = '', body] = item.split('=');
      if (body !== undefined) this.#bodies.add(body);
      const [origin, seq, epoch, counter, attempt] = receipt.split('.');
      const job = `${origin}.${seq}`;
      const token = { epoch: Number(epoch), counter: Number(counter) };
      if (what === 'settled') this.#settled.set(job, token);
      else {
        const runs = this.#runs.get(job) ?? [];
        this.#runs.set(job, runs);
        runs.push({ token, attempt: Number(attempt) });
      }
    }
  }

  get settled(): number {
    return this.#settled.size;
  }

  /**
   * Goes by the body: if a retried publish has stored a job twice, the copy that it returned may never be delivered.
   */
  hasRun(body: string): boolean {
    return this.#bodies.has(body);
  }

  /** Jobs that were delivered after their settlement had been confirmed. */
  repeatedAfterSettlement(): string[] {
    return [...this.#settled].flatMap(([job, token]) =>
      (this.#runs.get(job) ?? []).some((run) => compareTokens(run.token, token) > 0) ? [job] : [],
    );
  }

  /** Counts repeated runs by their cause. Throws if one has none. */
  repetitions(): Repetitions {
    const counts: Repetitions = { failedAttempt: 0, newOwner: 0 };
    for (const [job, runs] of this.#runs) {
      runs.sort((a, b) => compareTokens(a.token, b.token));
      for (const [i, run] of runs.entries()) {
        const before = runs[i - 1];
        if (before === undefined) continue;
        if (run.attempt > before.attempt) counts.failedAttempt++;
        else if (run.token.epoch > before.token.epoch) counts.newOwner++;
        else throw new Error(`${job} ran again without a reason: ${JSON.stringify([before, run])}`);
      }
    }
    return counts;
  }
}
