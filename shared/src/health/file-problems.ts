/** Files and settings that a host cannot use, or that differ between hosts. */
import { named } from '../contracts/cluster/agreement-words.ts';
import type { Difference, HostFacts, Variant } from './host-facts.ts';
import { hostsNamed, type Problem } from './problem.ts';

const place = { page: 'overview' } as const;
const runbook = 'docs/reference/runbooks.md#hosts-differ';

export function rejectedFileProblems(rejected: HostFacts['rejectedFiles']): Problem[] {
  const byFinding = Map.groupBy(rejected, ({ path, flaw }) => `${path} is ${flaw}`);
  return Array.from(byFinding, ([finding, all]) => {
    const suspects = all.map(({ host }) => host);
    const headline = `${finding} on ${hostsNamed(suspects)}`;
    return {
      headline,
      sentence: `${headline}, so the next start there can fail`,
      details: ['the previous content still applies; restore the file before you restart anything'],
      suspects,
      place,
      runbook: 'docs/reference/runbooks.md#grapevinefilerejected',
      rank: 'cause',
    };
  });
}

/**
 * Returns the problems for files and settings that differ between hosts. A change that is still being copied to the
 * hosts is a problem only if the cluster `isTroubled`, because the change may then be the cause.
 */
export function differenceProblems(differences: readonly Difference[], isTroubled: boolean): Problem[] {
  const problems = differences.flatMap((one) => {
    if (mayBeIntended(one) || isUnderWay(one, isTroubled)) return [];
    return one.state === 'unfinished' ? unfinishedRotation(one) : differenceProblem(one);
  });
  // Several options can name the same file.
  return [...new Map(problems.map((one) => [one.headline, one])).values()];
}

/** Returns a sentence for each difference that is no problem. */
export function differenceNotes(differences: readonly Difference[], isTroubled: boolean): string[] {
  const notes = differences.flatMap((one) => {
    if (isUnderWay(one, isTroubled)) return `A change of ${subjectOf(one)} is under way.`;
    return mayBeIntended(one) ? `${differenceProblem(one).headline}.` : [];
  });
  return [...new Set(notes)];
}

/** Whether some nodes or BFFs cannot talk to others, so that each side considers the other side dead. */
export function splitsCluster({ option, state }: Difference): boolean {
  return option === 'secrets.clusterKeyFile' && (state === 'different' || state === 'spreading');
}

/** Whether a difference may be intended. Gateways can have different settings, as for customers and for staff. */
function mayBeIntended({ option, isSetting }: Difference): boolean {
  return isSetting && option.startsWith('gateway.');
}

function isUnderWay({ state }: Difference, isTroubled: boolean): boolean {
  return state === 'rotating' || (state === 'spreading' && !isTroubled);
}

function differenceProblem(difference: Difference): Problem {
  const { variants } = difference;
  const { usual, suspects } = sidesOf(variants);
  const subject = subjectOf(difference);
  const headline = `${subject} differs ${usual === undefined ? 'between' : 'on'} ${hostsNamed(suspects)}`;
  return {
    headline,
    sentence: usual === undefined ? headline : `${headline} from that on ${named(usual.hosts)}`,
    details: [...variants.map(describeVariant), `give all hosts the same ${subject}`],
    suspects,
    place,
    runbook,
    rank: 'cause',
  };
}

function unfinishedRotation(difference: Difference): Problem {
  const { suspects } = sidesOf(difference.variants);
  const words = `rotation of ${subjectOf(difference)} is unfinished on ${hostsNamed(suspects)}`;
  return {
    headline: `The ${words}`,
    sentence: `the ${words}, so the old passphrase is still accepted`,
    details: [
      ...difference.variants.map(describeVariant),
      'take the remaining steps of docs/operations/cluster.md#change-keys',
    ],
    suspects,
    place,
    runbook,
    rank: 'warning',
  };
}

/**
 * `variants` begin with the most common variant. If there is a tie for the most common variant, all hosts are suspects.
 */
function sidesOf(variants: readonly Variant[]): { usual: Variant | undefined; suspects: string[] } {
  const [first, second] = variants;
  const usual = first && second && first.hosts.length > second.hosts.length ? first : undefined;
  return { usual, suspects: [...new Set(variants.flatMap((one) => (one === usual ? [] : one.hosts)))] };
}

function subjectOf({ option, isSetting, variants }: Difference): string {
  const path = variants.at(-1)?.path ?? option;
  return isSetting ? `${option} in ${path}` : path;
}

/** The age tells an operator whether the few hosts have missed a change, or are the only hosts that have got it. */
function describeVariant({ hosts, ageSeconds }: Variant): string {
  return `  changed ${describeAge(ageSeconds)} ago on ${named(hosts)}`;
}

function describeAge(seconds: number): string {
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7_200) return `${Math.floor(seconds / 60)} min`;
  return seconds < 172_800 ? `${Math.floor(seconds / 3_600)} h` : `${Math.floor(seconds / 86_400)} days`;
}
