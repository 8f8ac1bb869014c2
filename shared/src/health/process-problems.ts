/** Processes that were planned, but cannot be seen. */
import { z } from 'zod';
import type { Problem } from './problem.ts';

export const processFields = 'processes { role host name url silentPort trouble }';

/** GraphQL's `PlannedProcess`. */
export const processFactsSchema = z.object({
  role: z.string(),
  host: z.string(),
  name: z.string().nullable(),
  url: z.url().nullable(),
  silentPort: z.int().nullable(),
  trouble: z.string().nullable(),
});
export type ProcessFacts = z.infer<typeof processFactsSchema>;

const runbook = 'docs/reference/runbooks.md#a-process-does-not-respond';
const place = { page: 'overview' } as const;

type Observed = ProcessFacts & { readonly observers?: readonly string[] };

/**
 * Returns `problems`, with one problem per silent host or process in place of the problems that its silence explains.
 */
export function withOutages(processes: readonly Observed[], problems: readonly Problem[]): Problem[] {
  const outage = (sentence: string, silent: readonly Observed[], ...more: string[]): Problem => {
    // Reasons that differ only in their ports are given once.
    const reasons = new Map(
      silent.map(({ trouble, silentPort }) => [trouble?.replace(`:${silentPort}`, ''), `${trouble}`]),
    );
    const advice = problems.filter((one) => explains(silent, one)).flatMap(({ details = [] }) => details);
    return {
      sentence,
      details: [...more, ...reasons.values(), ...new Set(advice)],
      suspects: silent.map(({ host }) => host),
      observers: silent.flatMap(({ observers = [] }) => observers),
      place,
      runbook,
      rank: 'cause',
    };
  };
  const checked = processes.filter(({ url }) => url !== null);
  const allSilent = checked.filter(({ trouble }) => trouble !== null);
  const outages = Array.from(Map.groupBy(allSilent, ({ host }) => host)).flatMap(([host, silent]) => {
    if (silent.length > 1 && silent.length === checked.filter((one) => one.host === host).length) {
      const roles = silent.map(({ role }) => role).join(', ');
      const problem = outage(`host ${host} does not respond`, silent, `it should run ${roles}`);
      return { ...problem, headline: `Host ${host} does not respond` };
    }
    return silent.map((one) => ({
      ...outage(`${named(one)} does not respond at TCP ${one.silentPort}`, [one]),
      headline: `${one.name ?? one.role} on host ${host} does not respond`,
    }));
  });
  return [...outages, ...problems.filter((one) => !explains(allSilent, one))];
}

/**
 * Returns a problem for each planned node that is not a member: the cluster has never heard of that node, or has
 * forgotten it.
 */
export function strayNodes(processes: readonly ProcessFacts[], members: readonly string[]): Problem[] {
  return processes.flatMap((one): Problem | [] => {
    if (one.name === null || members.includes(one.name)) return [];
    const sentence = `${named(one)} is not a member of the cluster: check its seeds and its UDP port`;
    return {
      headline: `${one.name} on host ${one.host} is not a member of the cluster`,
      sentence,
      place,
      runbook,
      about: one.name,
    };
  });
}

export function uncheckedProcesses(processes: readonly ProcessFacts[]): string[] {
  const hidden = processes.filter(({ url }) => url === null);
  return hidden.map((one) => `Not checked: ${named(one)}, which serves its health checks only on loopback.`);
}

function explains(silent: readonly ProcessFacts[], { about }: Problem): boolean {
  return silent.some((one) => isCalled(one, about));
}

/** Problems call a node by its name, a BFF by its URL, and a gateway by the URL of its metrics. */
export function isCalled({ name, url }: ProcessFacts, called: string | undefined): boolean {
  return called === name || called === url || called === `${url}/metrics`;
}

function named({ role, name, host }: ProcessFacts): string {
  return `${name === null ? role : `node ${name}`} on host ${host}`;
}
