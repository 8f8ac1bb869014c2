/**
 * Orders problems so that what the hosts report about themselves and about each other comes before the problems that
 * these reports explain.
 */
import { named } from '../contracts/cluster/agreement-words.ts';
import { differenceNotes, differenceProblems, rejectedFileProblems, splitsCluster } from './file-problems.ts';
import type { HostFacts } from './host-facts.ts';
import { judgePaths } from './path-problems.ts';
import { type Problem, ranks } from './problem.ts';
import { isCalled, type ProcessFacts, withOutages } from './process-problems.ts';
import { compareSeverities, type Severity, severityOf } from './severity.ts';

export interface HostProblem extends Problem {
  readonly severity: Severity;
  /** The hosts that the problem blames; empty if it blames no host, or the cluster has no plan. */
  readonly hosts: readonly string[];
  /** The hosts that have seen a failure of another host. */
  readonly observers: readonly string[];
}

export interface HostFindings {
  /** The worst severity comes first, and within it causes come before their effects. */
  readonly problems: readonly HostProblem[];
  /** Sentences about what is worth knowing, but needs no operator. */
  readonly notes: readonly string[];
}

/**
 * `hosts` is undefined if bff-web has not compared the hosts. `found` are the problems of nodes, gateways and queues.
 */
export function judgeHosts(
  processes: readonly ProcessFacts[],
  hosts: HostFacts | undefined,
  found: readonly Problem[],
): HostFindings {
  const { differences = [], rejectedFiles = [] } = hosts ?? {};
  const failures = hosts === undefined ? withOutages(processes, found) : withObservations(processes, hosts, found);
  const isTroubled = [...found, ...failures].some(({ rank = 'fault' }) => rank === 'cause' || rank === 'fault');
  const problems = [
    ...differenceProblems(differences, isTroubled),
    ...failures,
    ...rejectedFileProblems(rejectedFiles),
  ];
  const uncompared = processes.length === 0 ? [] : ['It is unknown whether the hosts have the same files.'];
  return {
    problems: problems
      .sort((a, b) => ranks.indexOf(a.rank ?? 'fault') - ranks.indexOf(b.rank ?? 'fault'))
      .map((problem) => ({ ...withHosts(problem, processes), severity: severityOf(problem) }))
      .sort((a, b) => compareSeverities(a.severity, b.severity)),
    notes: [...differenceNotes(differences, isTroubled), ...(hosts?.notes ?? uncompared)],
  };
}

/** Returns the names of the nodes from whose ports some observer has got a sign of life. */
export function runningNodes(processes: readonly ProcessFacts[], hosts: HostFacts | undefined): string[] {
  return processes.flatMap(({ name, url, trouble }) => {
    if (name === null || url === null) return [];
    const { reachedBy = [], failures = [] } = hosts?.silences.find((one) => one.url === url) ?? {};
    const accepts = failures.some(({ kind }) => kind !== 'refused' && kind !== 'unreachable');
    return trouble === null || reachedBy.length > 0 || accepts ? name : [];
  });
}

function withObservations(processes: readonly ProcessFacts[], hosts: HostFacts, found: readonly Problem[]): Problem[] {
  const checked = processes.filter(({ url }) => url !== null);
  const silences = checked.flatMap(({ url, host }) =>
    hosts.silences.filter((one) => one.url === url).map((one) => ({ ...one, host })),
  );
  const { problems, outages } = judgePaths(silences, checked);
  const judged = processes.map((process) => {
    const { failures = [] } = outages.find(({ url }) => url === process.url) ?? {};
    const observers = failures.map(({ observer }) => observer);
    return { ...process, silentPort: failures[0]?.port ?? null, trouble: failures[0]?.trouble ?? null, observers };
  });
  // Drops the problems about processes that run but seem to be down, because a network path is broken or because the
  // hosts have different cluster keys.
  const isSplit = hosts.differences.some(splitsCluster);
  const excused = judged.filter(
    ({ name, url, trouble }) =>
      trouble === null && ((isSplit && name !== null) || silences.some((one) => one.url === url)),
  );
  const remaining = found.filter(({ about }) => !excused.some((one) => isCalled(one, about)));
  return withOutages(judged, [...problems, ...remaining]);
}

function withHosts(problem: Problem, processes: readonly ProcessFacts[]): Omit<HostProblem, 'severity'> {
  const { place, about, rank, details = [] } = problem;
  const hostOf = (name: string | undefined) => processes.find((one) => isCalled(one, name))?.host;
  const hostsOf = (names: readonly string[]) => [...new Set(names.map((name) => hostOf(name) ?? name))].sort();
  const subject = hostOf(about ?? (place.page === 'node' ? place.name : undefined));
  const suspects = problem.suspects ?? (subject === undefined || rank === 'effect' ? [] : [subject]);
  if (processes.length === 0) return { ...problem, hosts: [], observers: [] };
  const observers = hostsOf(problem.observers ?? []);
  const seen = observers.length === 0 ? [] : [`seen from ${named(observers)}`];
  return { ...problem, details: [...seen, ...details], hosts: hostsOf(suspects), observers };
}
