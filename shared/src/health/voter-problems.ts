/** Voters that run, but cannot decide about jobs and conditional publishes as they should. */
import { named } from '../contracts/cluster/agreement-words.ts';
import type { Ineligibility } from '../contracts/cluster/ineligibility.ts';
import type { VoterFacts } from './lost-nodes.ts';
import type { Problem } from './problem.ts';

export interface OwnerFacts extends VoterFacts {
  /** Null if the node is eligible, or does not report its eligibility. */
  readonly unfitness: Ineligibility | null;
}

export function voterProblems(nodes: readonly OwnerFacts[]): Problem[] {
  return [...differentLists(nodes), ...ineligibleVoters(nodes), ...nodes.flatMap(otherSettings)];
}

function differentLists(nodes: readonly OwnerFacts[]): Problem[] {
  const reporting = nodes.filter(({ voters }) => voters !== null);
  const byList = Map.groupBy(reporting, ({ voters }) => named(voters ?? []) || 'none');
  if (byList.size < 2) return [];
  return [
    {
      headline: 'The nodes have different lists of voters',
      sentence: 'the nodes have different lists of voters',
      details: [
        ...Array.from(byList, ([list, having]) => `  ${list} (at ${named(having.map(({ name }) => name))})`),
        'give all nodes the same node.queues.voters',
      ],
      place: { page: 'overview' },
      runbook: 'docs/reference/runbooks.md#a-voter-is-unfit',
    },
  ];
}

/**
 * Returns a problem for a node that is no voter, and whose rules or list of voters differ from the majority's. Other
 * reasons for ineligibility do not matter for such a node, but these two pause its retention.
 */
function otherSettings({ name, voters, unfitness }: OwnerFacts): Problem | [] {
  if (voters?.includes(name) || unfitness?.remedy == null) return [];
  if (unfitness.reason !== 'other-rules' && unfitness.reason !== 'other-voters') return [];
  return {
    headline: `${name} has no majority for its settings`,
    sentence: `${name} has no majority for its settings: ${unfitness.found.replace(/\.$/, '')}`,
    details: [unfitness.remedy],
    rank: 'effect',
    place: { page: 'node', name },
    runbook: 'docs/reference/runbooks.md#a-voter-is-unfit',
  };
}

function ineligibleVoters(nodes: readonly OwnerFacts[]): Problem[] {
  const voters = nodes.filter(({ name, voters }) => voters?.includes(name));
  const hasEligible = voters.some(({ unfitness }) => unfitness === null);
  const hasLastResort = voters.some(({ unfitness }) => unfitness?.isLastResort);
  const effect = hasEligible
    ? 'so other voters take its jobs and conditional publishes'
    : `and no other voter is, so ${hasLastResort ? 'conditional publishes can' : 'jobs wait and conditional publishes'} fail`;
  return voters.flatMap(({ name, unfitness }): Problem | [] =>
    unfitness?.remedy == null
      ? []
      : {
          headline: `${name} is not eligible to decide`,
          sentence: `${name} is not eligible to decide, ${effect}: ${unfitness.found.replace(/\.$/, '')}`,
          details: [unfitness.remedy],
          rank: 'effect',
          place: { page: 'node', name },
          runbook: 'docs/reference/runbooks.md#a-voter-is-unfit',
        },
  );
}
