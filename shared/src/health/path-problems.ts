/** Failed checks that say more about the observer, or about the network, than about the process. */
import { named } from '../contracts/cluster/agreement-words.ts';
import type { Failure, Silence } from './host-facts.ts';
import { hostsNamed, type Problem } from './problem.ts';

/** A process that some observers do not reach, with its host. */
export interface HostSilence extends Silence {
  readonly host: string;
}

interface Path extends Failure {
  readonly host: string;
  readonly reachedBy: readonly string[];
}

export interface PathFindings {
  readonly problems: readonly Problem[];
  /** The silences that the problems of paths do not explain, so that their processes are to blame. */
  readonly outages: readonly HostSilence[];
}

const common = {
  place: { page: 'overview' },
  runbook: 'docs/reference/runbooks.md#a-host-does-not-reach-another',
  rank: 'cause',
} as const;

/** `checked` has an entry for each process that was checked. */
export function judgePaths(silences: readonly HostSilence[], checked: readonly { host: string }[]): PathFindings {
  const all = silences.flatMap(pathsOf);
  const narrow = all
    .filter((path) => path.kind === 'large-packets' && affectsWholeHost(path, all, checked))
    .filter(({ observer, host }) => !isBusy(observer, all) && !isBusy(host, all));
  // A path is *narrow* if it loses large packets. A TLS handshake needs large packets too, so other failed checks
  // between the same two hosts are put down to the same cause, unless the connection was refused.
  const isNarrow = (path: Path): boolean =>
    path.kind !== 'refused' && narrow.some(({ observer, host }) => observer === path.observer && host === path.host);
  const isolated = isolatedObserver(all, checked);
  const isOfPath = (path: Path): boolean =>
    (path.observer === isolated && path.host !== isolated) || path.reachedBy.some((one) => one !== path.host);
  const blocked = all.filter((path) => !isNarrow(path) && isOfPath(path));
  const byObserver = [...Map.groupBy(blocked, ({ observer }) => observer)];
  return {
    problems: [
      ...(narrow.length === 0 ? [] : [largePacketProblem(narrow)]),
      ...byObserver.map(([observer, paths]) => blockedProblem(observer, paths, suspectsOf(blocked))),
    ],
    outages: silences.filter((one) => pathsOf(one).some((path) => !isNarrow(path) && !isOfPath(path))),
  };
}

function pathsOf({ host, reachedBy, failures }: HostSilence): Path[] {
  return failures.map((failure) => ({ ...failure, host, reachedBy }));
}

/** A broken path between two hosts loses the packets of all ports. One late response only shows a busy process. */
function affectsWholeHost(
  { observer, host }: Path,
  all: readonly Path[],
  checked: readonly { host: string }[],
): boolean {
  const failed = all.filter((path) => path.observer === observer && path.host === host);
  return failed.length === checked.filter((one) => one.host === host).length;
}

/** No network lies between a host and its own processes, so only its load can make these processes late. */
function isBusy(name: string, all: readonly Path[]): boolean {
  const own = all.filter(({ observer, host }) => observer === name && host === name);
  return own.some(({ kind }) => kind === 'stalled' || kind === 'large-packets');
}

/** Returns the only observer, if it misses all of several other hosts: one fault is likelier than several faults. */
function isolatedObserver(paths: readonly Path[], checked: readonly { host: string }[]): string | undefined {
  const [observer, second] = new Set(paths.flatMap((path) => [path.observer, ...path.reachedBy]));
  if (observer === undefined || second !== undefined) return undefined;
  const others = checked.filter(({ host }) => host !== observer);
  // A host that refuses a connection has been reached, so it does not count as missed. But if the observer is not among
  // the planned hosts in `checked`, refusals count too.
  const isPlanned = others.length < checked.length;
  const missed = paths.filter(({ host, kind }) => host !== observer && (kind !== 'refused' || !isPlanned));
  return missed.length === others.length && new Set(others.map(({ host }) => host)).size > 1 ? observer : undefined;
}

/** Returns the hosts that are an end of all `paths`. If there is no such host, all ends are suspects. */
function suspectsOf(paths: readonly Path[]): string[] {
  const ends = [...new Set(paths.flatMap(({ observer, host }) => [observer, host]))];
  const shared = ends.filter((end) => paths.every(({ observer, host }) => end === observer || end === host));
  return shared.length > 0 ? shared : ends;
}

function blockedProblem(observer: string, paths: readonly Path[], suspects: readonly string[]): Problem {
  const hosts = new Set(paths.map(({ host }) => host));
  const ports = new Set(paths.map(({ port }) => String(port)));
  const others = new Set(paths.flatMap(({ host, reachedBy }) => reachedBy.filter((one) => one !== host)));
  const words = `${observer} does not reach ${named(hosts)}`;
  const contrast =
    others.size === 0
      ? ': either it is cut off, or all of them are down'
      : ` at TCP ${named(ports)}, although ${named(others)} ${others.size === 1 ? 'does' : 'do'}`;
  return {
    ...common,
    headline: `Host ${words}`,
    sentence: `host ${words}${contrast}`,
    details: [...new Map(paths.map(({ kind, trouble }) => [kind, trouble])).values()],
    suspects: suspects.filter((one) => one === observer || hosts.has(one)),
    observers: [observer],
  };
}

function largePacketProblem(paths: readonly Path[]): Problem {
  const suspects = suspectsOf(paths);
  const words = `packets get lost ${suspects.length === 1 ? 'on the way to or from' : 'between'} ${hostsNamed(suspects)}`;
  return {
    ...common,
    headline: `Large ${words}`,
    sentence: `large ${words}, while small ones arrive: check the MTU`,
    suspects,
    observers: paths.map(({ observer }) => observer),
  };
}
