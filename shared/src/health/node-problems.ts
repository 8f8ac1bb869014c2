import { agreementWarnings, refusesByClock } from '../contracts/cluster/agreement-words.ts';
import type { NodeSpace } from '../contracts/cluster/node-space.ts';
import { spaceWarnings } from '../contracts/cluster/space-words.ts';
import { type GossipFacts, portOf } from './gossip-problems.ts';
import { oneOrMany, type Problem } from './problem.ts';
import type { OwnerFacts } from './voter-problems.ts';

/** The fields of GraphQL's `ClusterNode` that show problems. */
export interface NodeFacts extends NodeSpace, Omit<OwnerFacts & GossipFacts, 'name'> {
  readonly state: string;
  readonly http: string;
  readonly trouble: string | null;
  readonly forks: number | null;
  readonly quarantined: number | null;
  readonly damage: { readonly records: number; readonly lastFoundAt: string | null } | null;
  readonly brokenObjects: readonly string[] | null;
}

/** Repaired corruption is a problem for six hours, as in the alert. */
const recentCorruptionMs = 6 * 3_600_000;

const runbookOfDifference = {
  clocks: 'docs/reference/runbooks.md#grapevineclocksdiffer',
  rules: 'docs/reference/runbooks.md#grapevinerulesdiffer',
  'readable messages': 'docs/reference/runbooks.md#grapevinemessagesdiffer',
  none: 'docs/reference/runbooks.md#grapevinecomparisonunfinished',
} as const;

type Found = Omit<Problem, 'place'>;

export function nodeProblems(nodes: readonly NodeFacts[], nowMs: number): Problem[] {
  const ofEach = (find: (node: NodeFacts) => readonly Found[]): Problem[] =>
    nodes.flatMap((node) => find(node).map((found) => ({ ...found, place: { page: 'node', name: node.name } })));
  const place = { page: 'overview' } as const;
  return [
    ...ofEach((node) => (refusesByClock(nodes, node) ? [] : outage(node))),
    ...ofEach(forks),
    ...agreementWarnings(nodes).map(({ headline, sentence, difference }): Problem => {
      const rank = difference === 'clocks' ? 'cause' : difference === undefined ? 'effect' : 'fault';
      return {
        headline,
        sentence,
        place,
        runbook: runbookOfDifference[difference ?? 'none'],
        rank,
      };
    }),
    ...ofEach(fillingDisk),
    ...spaceWarnings(nodes.map((node) => ({ ...node, disk: null }))).map((sentence): Problem => {
      return {
        headline: 'Pruning is held up',
        sentence,
        place,
        runbook: 'docs/reference/runbooks.md#grapevinepruningheldup',
        rank: 'warning',
      };
    }),
    ...ofEach((node) => [...quarantine(node), ...recentCorruption(node, nowMs)]),
    ...brokenObjects(nodes),
  ];
}

function outage({ name, state, reachable, trouble, http }: NodeFacts): Found[] {
  if (reachable) {
    const runbook = 'docs/reference/runbooks.md#grapevinestorenotwritable';
    return trouble === null
      ? []
      : [{ headline: `${name} accepts no messages`, sentence: `${name} accepts no messages: ${trouble}`, runbook }];
  }
  return [
    {
      headline: `${name} does not respond`,
      sentence: `${name} does not respond${trouble === null ? '' : `: ${trouble}`}`,
      details: state === 'alive' ? [`if its gossip keeps arriving, check TCP ${portOf(http)}`] : [],
      mayBeLost: state === 'dead',
      about: name,
      runbook: 'docs/reference/runbooks.md#grapevinenodedown',
    },
  ];
}

function forks({ name, forks: count }: NodeFacts): Found[] {
  if (!count) return [];
  const sentence = `${name} has found ${oneOrMany(count, 'log')} with two histories`;
  return [{ sentence, runbook: 'docs/reference/runbooks.md#grapevineforked' }];
}

function fillingDisk(node: NodeFacts): Found[] {
  const days = node.disk?.daysUntilFull ?? Number.POSITIVE_INFINITY;
  const isFull = days === 0;
  const runbook = isFull
    ? 'docs/reference/runbooks.md#grapevinediskfull'
    : 'docs/reference/runbooks.md#grapevinediskfilling';
  return spaceWarnings([{ ...node, pruning: null }]).map((sentence) => ({
    headline: `The disk of ${node.name} is ${isFull ? 'full' : 'filling up'}`,
    sentence,
    runbook,
    rank: isFull ? 'fault' : 'warning',
    dueInMs: days * 86_400_000,
  }));
}

function quarantine({ name, quarantined }: NodeFacts): Found[] {
  if (!quarantined) return [];
  const sentence = `${name} has ${oneOrMany(quarantined, 'corrupted segment')} in quarantine and is fetching copies from its peers`;
  return [{ sentence, runbook: 'docs/reference/runbooks.md#grapevinequarantine' }];
}

function recentCorruption({ name, damage }: NodeFacts, nowMs: number): Found[] {
  if (damage === null) return [];
  const { records, lastFoundAt } = damage;
  // A node's clock may have been far ahead at that time, and the problem must still end.
  if (lastFoundAt === null || Math.abs(nowMs - Date.parse(lastFoundAt)) > recentCorruptionMs) return [];
  const found = `${oneOrMany(records, 'corrupted record')} so far, most recently at ${lastFoundAt}`;
  const sentence = `${name} has found ${found}: check its disk and memory`;
  return [
    {
      headline: `${name} has found ${oneOrMany(records, 'corrupted record')}`,
      sentence,
      runbook: 'docs/reference/runbooks.md#grapevinedatadamaged',
      rank: 'warning',
    },
  ];
}

function brokenObjects(nodes: readonly NodeFacts[]): Problem[] {
  const findings = nodes.flatMap((node) => (node.brokenObjects ?? []).map((object) => ({ name: node.name, object })));
  const [first] = findings;
  if (first === undefined) return [];
  const objects = Array.from(
    Map.groupBy(findings, ({ object }) => object),
    ([object, found]) => `  ${object} (found by ${found.map(({ name }) => name).join(', ')})`,
  );
  return [
    {
      headline: 'Objects of the archive are missing, corrupted or unreadable',
      sentence:
        'objects of the archive are missing, corrupted or unreadable, so their messages cannot be read or erased there',
      details: [
        ...objects,
        'restore them from a backup of the bucket, and the nodes use them again',
        'or give their messages up: `grapevine fsck --archive` lists all such objects, with the ids for `grapevine erase`',
      ],
      place: { page: 'node', name: first.name },
      runbook: 'docs/reference/runbooks.md#grapevinearchiveobjectbroken',
    },
  ];
}
