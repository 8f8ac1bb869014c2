import { z } from 'zod';
import { stateOf } from './group-state.ts';
import { oneOrMany, type Problem } from './problem.ts';

/** The fields of GraphQL's `QueueGroup` that show problems. */
export const groupFactsSchema = z.object({
  name: z.string(),
  owner: z.string().nullable(),
  paused: z.boolean(),
  depth: z.number(),
  oldestAt: z.string().nullable(),
  inFlight: z.number().nullable(),
  retrying: z.number().nullable(),
  deadLetters: z.number(),
  activity: z
    .object({
      waitingWorkers: z.number(),
      idleMs: z.number().nullable(),
      doneLastMinute: z.number(),
      failing: z.boolean(),
      failingShare: z.number().nullable(),
    })
    .nullable(),
});
export type GroupFacts = z.infer<typeof groupFactsSchema>;

/** A kind of problem that a group can have. */
interface Check {
  /** Returns what follows the name of the queue in a sentence; false if the group does not have the problem. */
  readonly find: (group: GroupFacts, nowMs: number) => string | false;
  /** Returns what the sentence adds after a colon. */
  readonly evidence?: (group: GroupFacts) => string;
  readonly runbook: Problem['runbook'];
}

/** A job that has waited for ten minutes is late, as in the alert. */
const lateMs = 600_000;
/**
 * The number of groups that are named per kind of problem; the rest are only counted. A fault of the cluster can hit
 * every group, and would push all other problems out of sight.
 */
const namedPerCheck = 5;

const checks: readonly Check[] = [
  {
    find: (group) => stateOf(group) === 'not delivered' && 'has no node that delivers its jobs',
    runbook: 'docs/reference/runbooks.md#grapevinequeuesstopped',
  },
  {
    find: (group) => stateOf(group) === 'no worker' && `has ${oneOrMany(group.depth, 'job')} and no worker`,
    runbook: 'docs/reference/runbooks.md#grapevinejobswait',
  },
  {
    find: (group) => stateOf(group) === 'failing' && 'is failing',
    evidence: (group) =>
      `${Math.round(100 * (group.activity?.failingShare ?? 0))} % of the attempts in the last minute failed`,
    runbook: 'docs/reference/runbooks.md#grapevinejobsfail',
  },
  {
    find: (group, nowMs) => isStuck(group, nowMs) && 'is stuck',
    evidence: () => 'jobs wait, and its workers have completed none for a minute',
    runbook: 'docs/reference/runbooks.md#grapevinejobswait',
  },
  {
    find: ({ deadLetters }) => deadLetters > 0 && `has ${oneOrMany(deadLetters, 'dead letter')}`,
    runbook: 'docs/reference/runbooks.md#grapevinedeadletters',
  },
];

export function queueProblems(groups: readonly GroupFacts[], nowMs: number): Problem[] {
  return checks.flatMap(({ find, evidence, runbook }) => {
    const found = groups.flatMap((group): Problem[] => {
      const words = find(group, nowMs);
      if (words === false) return [];
      const { name } = group;
      const sentence = `the queue ${name} ${words}${evidence === undefined ? '' : `: ${evidence(group)}`}`;
      return [{ headline: `The queue ${name} ${words}`, sentence, place: { page: 'queue', name }, runbook }];
    });
    if (found.length <= namedPerCheck + 1) return found;
    const sentence = `${found.length - namedPerCheck} more queues have the same problem`;
    return [...found.slice(0, namedPerCheck), { sentence, place: { page: 'queues' }, runbook }];
  });
}

/** An idle worker shows that the remaining jobs are not due, or are held back by a limit. */
function isStuck(group: GroupFacts, nowMs: number): boolean {
  const { depth, inFlight, retrying, oldestAt, activity } = group;
  const isLate = oldestAt !== null && nowMs - Date.parse(oldestAt) > lateMs;
  const waits = depth > (inFlight ?? 0) + (retrying ?? 0);
  return (
    stateOf(group) === 'active' && isLate && waits && activity?.waitingWorkers === 0 && activity.doneLastMinute === 0
  );
}
