import type { GroupActivity } from '@grapevine/shared/contracts/queue-api.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';

interface Activity {
  waiting: number;
  lastMs: number;
  /** Jobs that were done in each second of the last minute in which there were any, oldest first. */
  readonly seconds: { readonly second: number; done: number }[];
}

/** Workers can name any number of groups. Beyond this limit, the one that was named first is forgotten. */
const maxGroups = 10_000;
const keptSeconds = 60;

/** Observes the requests of workers at this node, so that operators see whether a group has any, and how fast they are. */
export class WorkerActivity {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #groups = new Map<string, Activity>();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Counts a worker as waiting until `request` settles, and returns its result. */
  async waitFor<Result>(group: string, request: Promise<Result>): Promise<Result> {
    const activity = this.#touch(group);
    activity.waiting++;
    try {
      return await request;
    } finally {
      activity.waiting--;
      activity.lastMs = this.#clock.monotonicMs();
    }
  }

  /** A worker has settled jobs, `done` of them with success. */
  noteSettlement(group: string, done: number): void {
    const { seconds, lastMs } = this.#touch(group);
    const second = Math.floor(lastMs / 1_000);
    const newest = seconds.at(-1);
    if (newest?.second === second) newest.done += done;
    else if (seconds.push({ second, done }) > keptSeconds) seconds.shift();
  }

  of(group: string): GroupActivity {
    const activity = this.#groups.get(group);
    if (activity === undefined) return { waitingWorkers: 0, idleMs: null, doneLastMinute: 0 };
    const nowMs = this.#clock.monotonicMs();
    const recent = activity.seconds.filter(({ second }) => second > nowMs / 1_000 - keptSeconds);
    return {
      waitingWorkers: activity.waiting,
      idleMs: activity.waiting > 0 ? 0 : Math.round(nowMs - activity.lastMs),
      doneLastMinute: recent.reduce((sum, { done }) => sum + done, 0),
    };
  }

  #touch(group: string): Activity {
    let activity = this.#groups.get(group);
    if (activity === undefined) {
      const [first = ''] = this.#groups.keys();
      if (this.#groups.size === maxGroups) this.#groups.delete(first);
      activity = { waiting: 0, lastMs: 0, seconds: [] };
      this.#groups.set(group, activity);
    }
    activity.lastMs = this.#clock.monotonicMs();
    return activity;
  }
}
