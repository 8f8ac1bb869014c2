import { setTimeout as delay } from 'node:timers/promises';
import { elapsedMs, graphqlProver } from '@grapevine/shared/audit/graphql-prover.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { type Health, healthOf } from '@grapevine/shared/health/cluster-health.ts';
import type { HostProblem } from '@grapevine/shared/health/host-problems.ts';
import { compareSeverities, type Severity, severities, severityWords } from '@grapevine/shared/health/severity.ts';
import { isInStep } from '@grapevine/shared/verifier/agreement/finding.ts';
import { type Command, Option } from 'commander';
import type { GatewayClient } from '../../calls/gateway-client.ts';
import { exitCodeOf } from '../../calls/gateway-errors.ts';
import { addTargetOptions, type JsonOptions } from '../../calls/target.ts';
import { CommandError } from '../../command-error.ts';
import { type Context, type Output, stopSignal } from '../../context.ts';
import { exitCodes, type SetExitCode } from '../../exit-codes.ts';
import { type Painter, painter } from '../../terminal/paint.ts';
import { printableJson, printableLine } from '../../terminal/printable.ts';
import { table } from '../../terminal/table.ts';
import { describeDisks } from './status-disk.ts';
import { askAny, findTargets } from './status-gateways.ts';
import { headline } from './status-headline.ts';
import { describeProgress } from './status-progress.ts';
import { fetchHostProblems, fetchReport, fetchStatus, type Status, senderOf } from './status-report.ts';
import { type Snapshot, type TakeSnapshot, unreachable, watch } from './status-watch.ts';

interface StatusOptions extends JsonOptions {
  readonly disk?: boolean;
  /** The mildest severity that fails the check; true for all. */
  readonly check?: Severity | true;
  /** Seconds between two requests; true for the default. */
  readonly watch?: string | true;
}

/** Default interval of `--watch`, in seconds: short enough for an operator, and a negligible load for the cluster. */
const defaultWatchSeconds = 2;
const longestWatchSeconds = 3_600;

/** `--check` takes a second snapshot after this pause, because a busy cluster can miss one deadline. */
const secondLookMs = 1_000;
/** `--check` takes no second snapshot if the first snapshot took longer than this. */
const slowLookMs = 10_000;
/** After this time, `--check` aborts its requests, so that a monitor which waits 30 s gets a result. */
const checkSeconds = 25;

const exitCodeByVerdict: Readonly<Record<Status['consistency']['verdict'], number>> = {
  equal: exitCodes.ok,
  behind: exitCodes.ok,
  forked: exitCodes.failed,
  unreachable: exitCodes.unreachable,
};

/** Digits of a root in the table: enough to compare by eye. `--json` prints all 64. */
const shownRootDigits = 16;

export function addStatus(program: Command, context: Context, setExitCode: SetExitCode): void {
  const command = program
    .command('status')
    .description("Prove that all replicas agree, and list current problems. With cells: those of the token's cell.")
    .addOption(
      new Option(
        '--check [severity]',
        'exit with 0 only if everything was checked and is healthy; with a severity, milder problems pass',
      ).choices(severities),
    )
    .option('--disk', 'also show what takes the space of each node, and when its disk is full')
    .option(
      '--json',
      'print {"verdict", "nodes", "pairs", "services", "processes", "proof", "problems", "severity"}, and with cells {"cell", "cells"}',
    )
    .option('--watch [seconds]', `repeat every so many seconds (default: ${defaultWatchSeconds}) until Ctrl-C`)
    .addHelpText(
      'after',
      `
Exit codes: 0 replicas agree, or some are only behind · 1 forked, or a response does not verify · 2 a node is unreachable; with --watch, the last result counts
Other problems change the exit code only with --check: to 1. If a node lags, the command waits 5 s for it.
Severities: blocking makes a restart unsafe · urgent needs someone now, too · minor can wait
If the gateway in $GRAPEVINE_URL fails, the command asks the others in $GRAPEVINE_GATEWAYS.
With --watch, a terminal shows the latest result. Otherwise a line is printed when the verdict changes, or with --json for every result.
Examples:
  grapevine status
  grapevine status --disk
  grapevine status --watch
  grapevine status --json | jq -r .verdict
  grapevine status --check
  grapevine status --check urgent`,
    );
  addTargetOptions(command);
  command.action(async (options: StatusOptions) => {
    const { stdout } = context;
    if (options.watch !== undefined) {
      using stop = stopSignal(context.host);
      const takeSnapshot = await snapshotsOf(context, options, stop);
      setExitCode(await watch(takeSnapshot, watchSeconds(options.watch), options.json === true, stdout, stop));
      return;
    }
    const limit = options.check === undefined ? undefined : AbortSignal.timeout(checkSeconds * 1_000);
    const takeSnapshot = await snapshotsOf(context, options, limit);
    const { json, text, exitCode } = await (limit === undefined ? takeSnapshot() : check(takeSnapshot, limit));
    stdout.write(`${options.json === true ? json : text}\n`);
    setExitCode(exitCode);
  });
}

async function check(takeSnapshot: TakeSnapshot, limit: AbortSignal): Promise<Snapshot> {
  const late = new Error(`bff-web or the gateway did not respond within ${checkSeconds} s`);
  const look = () => takeSnapshot().catch((error: unknown) => unreachable(limit.aborted ? late : error));
  const startedMs = elapsedMs();
  const first = await look();
  if (first.exitCode === exitCodes.ok || elapsedMs() - startedMs > slowLookMs) return first;
  await delay(secondLookMs);
  const second = await look();
  return limit.aborted ? first : second;
}

/** Returns the function that takes a snapshot. */
async function snapshotsOf(context: Context, options: StatusOptions, stop?: AbortSignal): Promise<TakeSnapshot> {
  const targets = await findTargets(context, options);
  // The prover remembers what the nodes have signed, whichever gateway passes it on.
  let current: GatewayClient;
  const prover = graphqlProver((document, variables) => senderOf(current)(document, variables));
  return async () => {
    try {
      const response = await askAny(targets, fetchReport, stop);
      current = response.client;
      return snapshotOf(await fetchStatus(response, prover), context.stdout, options);
    } catch (error) {
      // If a gateway has responded, bff-web may know why it cannot use any node.
      if (!(error instanceof GrapevineError) || exitCodeOf(error) !== exitCodes.unreachable) throw error;
      const { result = [] } = (await askAny(targets, fetchHostProblems, stop).catch(() => undefined)) ?? {};
      if (result.length === 0) throw error;
      return snapshotWithoutNodes(error, result, painter(context.stdout));
    }
  };
}

function snapshotWithoutNodes({ message }: Error, problems: readonly HostProblem[], paint: Painter): Snapshot {
  const line = paint.red(printableLine(`unreachable: ${problems[0]?.sentence}. ${message}`));
  return {
    headline: line,
    text: [line, '', ...problems.flatMap((problem) => describeProblem(problem, paint))].join('\n'),
    json: printableJson({
      verdict: 'unreachable',
      nodes: [],
      pairs: [],
      problems: problems.map(problemAsJson),
      severity: 'blocking',
    }),
    exitCode: exitCodes.unreachable,
  };
}

function problemAsJson({ sentence, details = [], runbook, hosts, observers, severity }: HostProblem): object {
  return { sentence, severity, details, runbook, hosts, observers };
}

function snapshotOf(status: Status, stdout: Output, options: StatusOptions): Snapshot {
  const paint = painter(stdout);
  const width = stdout.columns;
  const { nodes, services, processes, consistency, cell, cells, finding, proofAgeMs } = status;
  const { verdict, pairs } = consistency;
  const health = healthOf(status);
  const proof = finding.kind === 'proven' ? { kind: finding.kind, ageMs: proofAgeMs } : finding;
  const problems = health.problems.map(problemAsJson);
  const isDisproven = finding.kind === 'invalid' || finding.kind === 'forked';
  const unchecked = health.unchecked.join(' ') || undefined;
  const notes = health.notes.join(' ') || undefined;
  const exitCode = isDisproven ? exitCodes.failed : exitCodeByVerdict[verdict];
  const severity = exitCode === exitCodes.ok ? health.severity : 'blocking';
  const judgement = { proof, problems, severity: severity ?? null, unchecked, notes };
  const text = describe(status, health, paint, width);
  return {
    // Without the age, which differs every time.
    headline: headline({ ...status, proofAgeMs: undefined }, health, paint),
    text: [text, ...(options.disk === true ? [describeDisks(nodes, width)] : [])].join('\n\n'),
    json: printableJson({ verdict, nodes, pairs, services, processes, ...judgement, cell, cells }),
    exitCode: exitCode === exitCodes.ok && failsCheck(severity, options) ? exitCodes.failed : exitCode,
  };
}

function failsCheck(severity: Severity | undefined, { check }: StatusOptions): boolean {
  if (severity === undefined || check === undefined) return false;
  return check === true || compareSeverities(severity, check) <= 0;
}

function watchSeconds(text: string | true): number {
  if (text === true) return defaultWatchSeconds;
  const seconds = Number(text);
  if (seconds >= 0.1 && seconds <= longestWatchSeconds) return seconds;
  throw new CommandError(`--watch: expected 0.1 to ${longestWatchSeconds} seconds, found ${text}`, exitCodes.usage);
}

function describe(status: Status, health: Health, paint: Painter, width: number | undefined): string {
  const { nodes, consistency, finding } = status;
  const rows = nodes.map(({ name, state, reachable, root, messages }) => [
    name,
    status.overloaded?.includes(name) ? `${state}, overloaded` : reachable ? state : `${state}, no response`,
    String(messages ?? '-'),
    root?.slice(0, shownRootDigits) ?? '-',
  ]);
  const progress = nodes.flatMap(describeProgress).map(printableLine);
  const problems = health.problems.flatMap((problem) => describeProblem(problem, paint));
  const notes = [
    ...nodes.flatMap(describeCorruption),
    ...health.unchecked,
    ...health.notes,
    ...describeObserver(status, health),
  ].map(printableLine);
  const versions = describeVersions(status);
  const differing = consistency.pairs
    .filter(({ state }) => state === 'forked' || state === 'unreachable' || (state !== 'equal' && !isInStep(finding)))
    .map((pair) => printableLine(describePair(pair)));
  return [
    headline(status, health, paint),
    '',
    table([['node', 'state', 'messages', 'root'], ...rows], width),
    ...[problems, notes, versions, progress, differing].flatMap((lines) => (lines.length === 0 ? [] : ['', ...lines])),
    ...(status.cells === undefined ? [] : ['', cellTable(status, width)]),
  ].join('\n');
}

/**
 * The cells as the gateway sees them. Checking whether the replicas of another cell agree needs a token of that cell.
 */
function cellTable({ cell, cells = [] }: Status, width: number | undefined): string {
  const rows = cells.map(({ name, status, hosts }) =>
    [name === cell ? `${name} (above)` : name, status, hosts.join(' ') || '-'].map(printableLine),
  );
  return table([['cell', 'state', 'hosts'], ...rows], width);
}

function describeProblem({ sentence, details = [], severity, runbook }: HostProblem, { yellow }: Painter): string[] {
  const lines = [sentence, ...details].map((line) => yellow(printableLine(line)));
  return [...lines, `  see ${runbook} (${severityWords[severity]})`];
}

/**
 * Returns a line that names the host from which the nodes were checked. The line appears only while there are problems,
 * because another host may then see the nodes differently.
 */
function describeObserver({ hosts, processes }: Status, { problems }: Health): string[] {
  if (hosts === undefined || processes.length === 0 || problems.length === 0) return [];
  return [`The table shows the nodes as seen from ${hosts.observer}.`];
}

/** Returns a line about all corruption that a node has found. The list of problems has only recent corruption. */
function describeCorruption({ name, damage, quarantined }: Status['nodes'][number]): string[] {
  if (damage === null || damage.lastFoundAt === null) return [];
  const repaired = Math.max(0, damage.records - (quarantined ?? 0));
  return [`corrupted records at ${name}: ${damage.records} found, ${repaired} repaired, last at ${damage.lastFoundAt}`];
}

/** Lists the versions if not all processes run the same version, as during an upgrade. */
function describeVersions({ nodes, services }: Status): string[] {
  const running = [
    ...nodes.filter(({ reachable }) => reachable),
    ...services
      .filter(({ available }) => available)
      .map((one) => ({ ...one, name: one.kind === 'gateway' ? `gateway ${one.name}` : `${one.name} ${one.url}` })),
  ];
  const releases = Map.groupBy(running, ({ version, commit }) =>
    version === null ? 'unknown' : `${version} (${commit ?? 'unknown'})`,
  );
  if (releases.size < 2) return [];
  const rows = Array.from(releases, ([release, all]) => `${release}: ${all.map(({ name }) => name).join(', ')}`);
  return ['different versions are running:', ...rows.sort().map((row) => `  ${printableLine(row)}`)];
}

function describePair({ a, b, state, by }: Status['consistency']['pairs'][number]): string {
  if (state === 'behind') return `${a} lacks ${by} of ${b}`;
  if (state === 'ahead') return `${b} lacks ${by} of ${a}`;
  if (state === 'diverged') return `${a} and ${b} lack ${by} of each other`;
  return `${a} and ${b}: ${state}`;
}
