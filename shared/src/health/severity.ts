/** The one rule for how much a problem matters: to a pager, to a script that restarts hosts, and in the console. */
import type { Problem } from './problem.ts';

/**
 * The severities, the worst first. `blocking` needs someone now, and makes a restart unsafe. `urgent` needs someone
 * now, but a restart does not make it worse. `minor` can wait.
 */
export const severities = ['blocking', 'urgent', 'minor'] as const;
export type Severity = (typeof severities)[number];

/** What a severity means for an operator. */
export const severityWords: Readonly<Record<Severity, string>> = {
  blocking: 'blocking: needs someone now, and makes a restart unsafe',
  urgent: 'urgent: needs someone now',
  minor: 'minor: can wait',
};

/** A warning is `urgent` if its harm is due within this time. Harm that is a day away can wait for working hours. */
const imminentMs = 86_400_000;

/**
 * The severities of the problems that do not make a restart unsafe, by their runbooks. With these problems, every
 * process can still take over from a process that restarts.
 */
const outsideCluster: Readonly<Partial<Record<Problem['runbook'], Severity>>> = {
  'docs/reference/runbooks.md#grapevinejobswait': 'urgent',
  'docs/reference/runbooks.md#grapevinejobsfail': 'urgent',
  'docs/reference/runbooks.md#grapevinearchiveobjectbroken': 'urgent',
  'docs/reference/runbooks.md#grapevineratesnotshared': 'urgent',
  'docs/reference/runbooks.md#grapevinedeadletters': 'minor',
};

/** A problem is `blocking` unless it has done no harm yet, or is known to lie outside the cluster's processes. */
export function severityOf({ rank, dueInMs = Number.POSITIVE_INFINITY, runbook }: Problem): Severity {
  if (rank === 'warning') return dueInMs < imminentMs ? 'urgent' : 'minor';
  return outsideCluster[runbook] ?? 'blocking';
}

/** A part that was not checked gets the severity of the worst problem that it usually hides. */
export const severityOfUnchecked = { processes: 'blocking', disks: 'urgent', queues: 'urgent' } as const;

/** Orders severities from the worst. */
export function compareSeverities(a: Severity, b: Severity): number {
  return severities.indexOf(a) - severities.indexOf(b);
}
