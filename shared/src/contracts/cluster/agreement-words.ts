/** The words in which the command line and the console say how members differ despite equal roots. */
import type { Agreement, HashOnlyReport, StaleMessagesReport } from './agreement.ts';

interface HoldUp {
  readonly node: string;
  readonly reason: string;
}

/** What one node reports. Both parts are null if it does not respond. */
export interface NodeFindings {
  readonly name: string;
  readonly agreement: Agreement | null;
  readonly pruning: { readonly heldUpBy: readonly HoldUp[] } | null;
}

interface Disagreement {
  /** The finding, without its consequences and remedies. */
  readonly headline: string;
  readonly sentence: string;
  /** What the nodes are known to differ in. Absent while a difference is only possible. */
  readonly difference?: 'clocks' | 'rules' | 'readable messages' | undefined;
  /** Whether this problem is the cause of what holds up pruning at the node `at`. */
  readonly causes?: (holdUp: HoldUp, at: string) => boolean;
}

/** Returns one sentence per problem, however many nodes report it. The sentences contain names of nodes unescaped. */
export function agreementWarnings(nodes: readonly NodeFindings[]): Omit<Disagreement, 'causes'>[] {
  return problemsOf(nodes).map(({ headline, sentence, difference, causes }) => {
    const holdsUp = nodes.some(({ name, pruning }) => pruning?.heldUpBy.some((holdUp) => causes?.(holdUp, name)));
    return { headline, sentence: holdsUp ? `${sentence} (meanwhile, pruning is held up)` : sentence, difference };
  });
}

/** Returns a clause such as `the nodes differ in rules and readable messages`; undefined if no difference is known. */
export function knownDifferences(nodes: readonly NodeFindings[]): string | undefined {
  const differences = new Set(problemsOf(nodes).flatMap(({ difference }) => difference ?? []));
  return differences.size === 0 ? undefined : `the nodes differ in ${listed(differences)}`;
}

/** Returns a test for whether `agreementWarnings` names the cause of what holds up pruning at the node `at`. */
export function explainedHoldUps(nodes: readonly NodeFindings[]): (holdUp: HoldUp, at: string) => boolean {
  const problems = problemsOf(nodes);
  return (holdUp, at) => problems.some(({ causes }) => causes?.(holdUp, at));
}

/** Whether a node that has not responded is running, and refuses requests because of its clock. */
export function refusesByClock(
  nodes: readonly NodeFindings[],
  { name, state, reachable }: { readonly name: string; readonly state: string; readonly reachable: boolean },
): boolean {
  return !reachable && state === 'alive' && wrongClocks(nodes).has(name);
}

function problemsOf(nodes: readonly NodeFindings[]): Disagreement[] {
  return [
    ...Array.from(wrongClocks(nodes), ([name, aheadSeconds]) => clockProblem(name, aheadSeconds)),
    ...rulesProblem(nodes),
    ...disputes(nodes),
    ...nodes.flatMap(staleMessagesProblem),
    ...nodes.flatMap((node) => hashOnlyProblem(node, nodes)),
  ];
}

/** Returns the seconds by which each wrong clock is ahead, by the name of its node. */
function wrongClocks(nodes: readonly NodeFindings[]): Map<string, number> {
  const reports = nodes.flatMap(({ name, agreement }) =>
    (agreement?.wrongClocks ?? []).map((clock) => ({ by: name, ...clock })),
  );
  // Without a majority, each side reports the other side's clock as wrong. That is one problem, so only the clock that
  // is ahead is reported.
  const once = reports.filter(
    ({ by, node, aheadSeconds }) =>
      !(aheadSeconds < 0 && reports.some((other) => other.by === node && other.node === by && other.aheadSeconds > 0)),
  );
  return new Map(once.map(({ node, aheadSeconds }) => [node, aheadSeconds]));
}

function clockProblem(name: string, aheadSeconds: number): Disagreement {
  const difference = `${roughly(Math.abs(aheadSeconds))} ${aheadSeconds > 0 ? 'ahead of' : 'behind'}`;
  const headline = `${name} has a clock that is ${difference} the other nodes`;
  return {
    headline,
    sentence: `${headline}, so they refuse each other's requests`,
    difference: 'clocks',
    causes: ({ node, reason }, at) => reason === 'unreachable' && (node === name || at === name),
  };
}

function rulesProblem(nodes: readonly NodeFindings[]): Disagreement[] {
  const reports = nodes.map(({ name, agreement }) => ({ name, others: agreement?.otherRules ?? [] }));
  const differing = reports.filter(({ others }) => others.length > 0);
  const [fewest] = differing.map(({ others }) => others).sort((a, b) => a.length - b.length);
  if (fewest === undefined) return [];
  const involved = new Set(differing.flatMap(({ name, others }) => [name, ...others]));
  const rest = involved.difference(new Set(fewest));
  const finding =
    rest.size > fewest.length
      ? `${subject(fewest, 'has', 'have')} other rules for retention or pruning than ${named(rest)}`
      : `${named(involved)} do not have the same rules for retention or pruning`;
  return [
    {
      headline: finding,
      sentence: `${finding}, so nodes may show different messages`,
      difference: 'rules',
      causes: ({ reason }) => reason === 'other-rules',
    },
  ];
}

function disputes(nodes: readonly NodeFindings[]): Disagreement[] {
  const reports = nodes.flatMap(({ name, agreement }) =>
    agreement?.leftovers?.needsDecision ? { name, ...agreement.leftovers } : [],
  );
  return Array.from(Map.groupBy(reports, ({ erasedAt }) => named(erasedAt)).values(), dispute);
}

/**
 * Describes a dispute: some nodes keep messages that other nodes have erased. `reports` come from the nodes that keep
 * the messages, and all name the same erasing nodes.
 */
function dispute(reports: readonly (StaleMessagesReport & { readonly name: string })[]): Disagreement {
  const keptAt = reports.map(({ name }) => name);
  const erasedAt = [...new Set(reports.flatMap((report) => report.erasedAt))];
  const counts = new Set(reports.map(({ messages }) => messages));
  const messages = `${counts.size > 1 ? 'up to ' : ''}${counted(Math.max(...counts), 'message')}`;
  const them = keptAt.length === 1 ? 'it' : 'them';
  const directories = keptAt.length === 1 ? 'an empty directory' : 'empty directories';
  const finding = `${subject(keptAt, 'keeps', 'keep')} ${messages} that ${subject(erasedAt, 'has', 'have')} erased`;
  const unsaved = erasedAt.length > keptAt.length ? 'either saving to set-aside is not possible or ' : '';
  return {
    headline: finding,
    sentence: [
      `${finding}, and ${unsaved}no majority can decide: if ${subject(keptAt, 'was', 'were')} restored or away for long, stop ${them}, then start ${them} with ${directories}`,
      `if ${named(erasedAt)} had a wrong rule or clock, do that with ${named(erasedAt)} instead`,
      'keep the old directories',
    ].join('; '),
    difference: 'readable messages',
    causes: ({ node, reason }) => reason === 'behind' && keptAt.includes(node),
  };
}

function staleMessagesProblem({ name, agreement }: NodeFindings): Disagreement[] {
  if (!agreement?.leftovers || agreement.leftovers.needsDecision) return [];
  const { messages, erasedAt, waitsFor } = agreement.leftovers;
  const found = messages === 0 ? '' : `, such as ${messages} that ${subject(erasedAt, 'has', 'have')} erased`;
  return [
    {
      headline: `${name} may show erased messages`,
      sentence: `${name} may show erased messages${found}; ${outlook(waitsFor, agreement)}`,
      difference: messages === 0 ? undefined : 'readable messages',
      causes: ({ node, reason }) => reason === 'behind' && node === name,
    },
  ];
}

function hashOnlyProblem({ name, agreement }: NodeFindings, nodes: readonly NodeFindings[]): Disagreement[] {
  if (!agreement?.holes) return [];
  const { messages, pruned, keptAt, waitsFor } = agreement.holes;
  const next = outlook(waitsFor, agreement);
  if (messages === 0 && pruned === 0) {
    const headline = `${name} may lack messages that other nodes keep`;
    return [{ headline, sentence: `${headline}; ${next}` }];
  }
  if (isDisputed(name, agreement.holes, nodes)) return [];
  const kept = `that ${subject(keptAt, 'keeps', 'keep')}`;
  const sentence =
    pruned === 0
      ? `${name} lacks ${counted(messages, 'message')} ${kept}; ${next}`
      : `${name} has pruned ${counted(pruned, 'message')} ${kept}, and cannot fetch what it has pruned: stop it, then start it with an empty directory`;
  return [{ headline: `${name} lacks messages ${kept}`, sentence, difference: 'readable messages' }];
}

/**
 * Whether every node that still keeps the messages of which `name` has only hashes already reports a `dispute` with
 * `name`. Both reports then describe the same problem.
 */
function isDisputed(name: string, { keptAt }: HashOnlyReport, nodes: readonly NodeFindings[]): boolean {
  return keptAt.every((keeper) => {
    const staleMessages = nodes.find((node) => node.name === keeper)?.agreement?.leftovers;
    return staleMessages?.needsDecision === true && staleMessages.erasedAt.includes(name);
  });
}

/** The members with other rules are not named, because the waiting node may be the node whose rules are wrong. */
function outlook(waitsFor: readonly string[], { otherRules }: Agreement): string {
  if (waitsFor.length === 0) return 'it is comparing its messages with the other nodes';
  const members = waitsFor.filter((name) => !otherRules.includes(name));
  const causes = [
    ...(members.length === 0 ? [] : [`for ${named(members)}`]),
    ...(members.length === waitsFor.length ? [] : ['until all nodes have the same rules']),
  ];
  return `it waits ${causes.join(', and ')}`;
}

const secondsPerUnit = { day: 86_400, hour: 3_600, minute: 60 };

export function roughly(seconds: number): string {
  const [unit, size] = Object.entries(secondsPerUnit).find(([, size]) => seconds >= 2 * size) ?? ['second', 1];
  return counted(Math.round(seconds / size), unit);
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

function subject(names: readonly string[], singular: string, plural: string): string {
  return `${named(names)} ${names.length === 1 ? singular : plural}`;
}

export function named(names: Iterable<string>): string {
  return listed([...names].sort(new Intl.Collator('en', { numeric: true }).compare));
}

function listed(items: Iterable<string>): string {
  return new Intl.ListFormat('en-GB').format(items);
}
