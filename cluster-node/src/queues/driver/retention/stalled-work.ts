import type { LogPosition } from '../../../log/log-position.ts';
import type { Poll } from '../../../reconciliation/members/poll.ts';
import { isRightlyErased } from '../../../reconciliation/members/verdicts.ts';
import type { UnfinishedWork } from '../../../retention/unfinished-work.ts';

/**
 * The most jobs that are remembered as settled, at about 150 bytes each. Beyond that, the node forgets them all and
 * asks the other members again.
 */
const maxSettled = 100_000;

export interface StalledWorkParts {
  /** What the groups need, after asking the voters for each group's topics and last replay. */
  readonly told: UnfinishedWork;
  /** What the groups need, after asking the voters whether this node knows all of them. */
  readonly checked: UnfinishedWork;
  /** Whether this node is behind without free space to copy other nodes' logs. */
  isStalled(): boolean;
  /** Asks the other members what they have of a log. Undefined if nodes do not call each other. */
  poll(origin: string, from: number): Promise<Poll> | undefined;
}

/**
 * Lets retention free the disk of a node that has no space to copy the logs of other nodes. Such a node cannot learn of
 * new groups or settlements, and would wait for them forever. So the node asks the voters for their groups, and treats
 * an expired job as settled once another member has erased that job.
 */
export function unlessStalled({ told, checked, isStalled, poll }: StalledWorkParts): UnfinishedWork {
  /** The jobs that another member has erased. Retention may visit many other topics before it returns to them. */
  const settled = new Set<string>();
  return {
    get isKnown() {
      return checked.isKnown;
    },
    isNeeded(topic, message) {
      if (!isStalled()) return checked.isNeeded(topic, message);
      return told.isNeeded(topic, message) && !settled.has(keyOf(message));
    },
    async expire(messages) {
      if (!isStalled() || settled.size > maxSettled) settled.clear();
      const sizeBefore = settled.size;
      const erased = isStalled() ? await erasedElsewhere(messages, poll) : [];
      for (const key of erased) settled.add(key);
      return settled.size > sizeBefore || checked.expire(messages);
    },
    catchUp: async () => (await (isStalled() ? told : checked).catchUp?.()) === true,
  };
}

/** Returns the keys of the jobs that another member has erased. One poll covers about a thousand entries. */
async function erasedElsewhere(jobs: readonly LogPosition[], ask: StalledWorkParts['poll']): Promise<Set<string>> {
  const erased = new Set<string>();
  for (const [origin, ofLog] of Map.groupBy(jobs, (job) => job.origin)) {
    let poll: Poll | undefined;
    for (const job of ofLog.sort((a, b) => a.seq - b.seq)) {
      if (poll === undefined || job.seq >= poll.endSeq) poll = await ask(origin, job.seq);
      if (poll !== undefined && isRightlyErased(poll.votesOn(job.seq))) erased.add(keyOf(job));
    }
  }
  return erased;
}

function keyOf({ origin, seq }: LogPosition): string {
  return `${origin}/${seq}`;
}
