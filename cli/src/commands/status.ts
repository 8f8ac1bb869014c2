import { agreementFields } from '@grapevine/shared/contracts/cluster/agreement.ts';
import {
  agreementWarnings,
  knownDifferences,
  refusesByClock,
} from '@grapevine/shared/contracts/cluster/agreement-words.ts';
import { nodeSpaceFields, nodeSpaceSchema } from '@grapevine/shared/contracts/cluster/node-space.ts';
import { spaceWarnings } from '@grapevine/shared/contracts/cluster/space-words.ts';
import type { CellList } from '@grapevine/shared/contracts/edge/cells.ts';
import { hashSchema, originSchema } from '@grapevine/shared/contracts/input/identifiers.ts';
import { type CatchUp, catchUpSchema, memberStateSchema } from '@grapevine/shared/contracts/node-api.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import type { Command } from 'commander';
import { z } from 'zod';
import { type GatewayClient, gatewayFor } from '../calls/gateway-client.ts';
import { addTargetOptions, type TargetOptions } from '../calls/target.ts';
import { CommandError } from '../command-error.ts';
import type { Context } from '../context.ts';
import { exitCodes, type SetExitCode } from '../exit-codes.ts';
import { type Painter, painter } from '../terminal/paint.ts';
import { printableJson, printableLine } from '../terminal/printable.ts';
import { table } from '../terminal/table.ts';
import { describeDisks } from './status-disk.ts';
import { type Snapshot, watch } from './status-watch.ts';

interface StatusOptions extends TargetOptions {
  readonly json?: boolean;
  readonly disk?: boolean;
  /** Seconds between two requests; true for the default. */
  readonly watch?: string | true;
}

/** Default interval of `--watch`, in seconds: short enough for an operator, and a negligible load for the cluster. */
const defaultWatchSeconds = 2;
const longestWatchSeconds = 3_600;

const statusSchema = z.object({
  nodes: z.array(
    z.object({
      name: z.string(),
      origin: originSchema,
      state: memberStateSchema,
      reachable: z.boolean(),
      root: hashSchema.nullable(),
      messages: z.int().nullable(),
      catchUp: catchUpSchema.nullable().default(null),
      quarantined: z.int().nullable().default(null),
      mendedViews: z.int().nullable().default(null),
      forks: z.int().nullable().default(null),
      brokenObjects: z.array(z.string()).nullable().default(null),
      trouble: z.string().nullable().default(null),
      version: z.string().nullable().default(null),
      commit: z.string().nullable().default(null),
      disk: nodeSpaceSchema.shape.disk,
      pruning: nodeSpaceSchema.shape.pruning,
      agreement: nodeSpaceSchema.shape.agreement,
    }),
  ),
  services: z
    .array(
      z.object({
        kind: z.enum(['gateway', 'bff']),
        name: z.string(),
        url: z.string(),
        version: z.string().nullable(),
        commit: z.string().nullable(),
        available: z.boolean(),
        certificates: z.array(z.object({ option: z.string(), expiresAt: z.iso.datetime() })),
      }),
    )
    .default([]),
  consistency: z.object({
    verdict: z.enum(['equal', 'behind', 'forked', 'unreachable']),
    pairs: z.array(z.object({ a: z.string(), b: z.string(), state: z.string(), by: z.int() })),
  }),
});
type Status = z.infer<typeof statusSchema> & Partial<CellList>;
type Verdict = Status['consistency']['verdict'];

/** The fields of a node that releases 0.4.0 and 0.5.0 have added, each with the name of the first. */
const addedFields = [
  { first: 'brokenObjects', fields: `brokenObjects ${nodeSpaceFields}` },
  { first: 'agreement', fields: agreementFields },
];

const queryWith = (newerFields: string): string => `{
  cluster {
    nodes { name origin state reachable root messages catchUp { from entries of bytesPerSecond } quarantined mendedViews forks trouble version commit ${newerFields} }
    services { kind name url version commit available certificates { option expiresAt } }
    consistency { verdict pairs { a b state by } }
  }
}`;

const exitCodeByVerdict: Readonly<Record<Verdict, number>> = {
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
    .description("Check whether all replicas agree. With cells: those of the token's cell.")
    .option('--disk', 'also show what takes the space of each node, and when its disk is full')
    .option('--json', 'print {"verdict", "nodes", "pairs", "services"}, and with cells {"cell", "cells"}')
    .option('--watch [seconds]', `repeat every so many seconds (default: ${defaultWatchSeconds}) until Ctrl-C`)
    .addHelpText(
      'after',
      `
Exit codes: 0 replicas agree, or some are only behind · 1 forked · 2 a node is unreachable; with --watch, the last result counts
With --watch, a terminal shows the latest result. Otherwise a line is printed when the verdict changes, or with --json for every result.
Examples:
  grapevine status
  grapevine status --disk
  grapevine status --watch
  grapevine status --json | jq -r .verdict`,
    );
  addTargetOptions(command);
  command.action(async (options: StatusOptions) => {
    const client = await gatewayFor(context, options);
    const { stdout } = context;
    const takeSnapshot = async (): Promise<Snapshot> =>
      snapshotOf(await fetchStatus(client), painter(stdout), stdout.columns, options);
    if (options.watch !== undefined) {
      setExitCode(await watch(takeSnapshot, watchSeconds(options.watch), options.json === true, context));
      return;
    }
    const { json, text, exitCode } = await takeSnapshot();
    stdout.write(`${options.json === true ? json : text}\n`);
    setExitCode(exitCode);
  });
}

async function fetchStatus(client: GatewayClient): Promise<Status> {
  return { ...(await fetchCluster(client, addedFields)), ...(await client.cells()) };
}

async function fetchCluster(client: GatewayClient, added: typeof addedFields): Promise<Status> {
  try {
    const query = queryWith(added.map(({ fields }) => fields).join(' '));
    return (await client.graphql(z.object({ cluster: statusSchema }), query)).cluster;
  } catch (error) {
    // A BFF of an earlier release names the first field that it does not know.
    const unknown = added.findIndex(({ first }) => error instanceof Error && error.message.includes(`"${first}"`));
    if (unknown < 0) throw error;
    return fetchCluster(client, added.slice(0, unknown));
  }
}

function snapshotOf(status: Status, paint: Painter, width: number | undefined, { disk }: StatusOptions): Snapshot {
  const { nodes, services, consistency, cell, cells } = status;
  const { verdict, pairs } = consistency;
  return {
    headline: headline(status, paint),
    text: [describe(status, paint, width), ...(disk === true ? [describeDisks(nodes, width)] : [])].join('\n\n'),
    json: printableJson({ verdict, nodes, pairs, services, cell, cells }),
    exitCode: exitCodeByVerdict[verdict],
  };
}

function watchSeconds(text: string | true): number {
  if (text === true) return defaultWatchSeconds;
  const seconds = Number(text);
  if (seconds >= 0.1 && seconds <= longestWatchSeconds) return seconds;
  throw new CommandError(`--watch: expected 0.1 to ${longestWatchSeconds} seconds, found ${text}`, exitCodes.usage);
}

function describe(status: Status, paint: Painter, width: number | undefined): string {
  const { nodes, consistency } = status;
  const rows = nodes.map(({ name, state, reachable, root, messages }) => [
    name,
    reachable ? state : `${state}, no response`,
    String(messages ?? '-'),
    root?.slice(0, shownRootDigits) ?? '-',
  ]);
  const catchUps = nodes.flatMap(({ name, catchUp }) => (catchUp === null ? [] : describeCatchUp(name, catchUp)));
  const troubles = [
    ...nodes.filter((node) => !refusesByClock(nodes, node)).flatMap(describeTrouble),
    ...[...agreementWarnings(nodes), ...spaceWarnings(nodes)].map(printableLine),
  ];
  const damaged = [...nodes.flatMap(describeDamage), ...describeBrokenObjects(nodes)];
  const services = status.services.flatMap(describeService);
  const versions = describeVersions(status);
  const differing = consistency.pairs.filter(({ state }) => state !== 'equal').map(describePair);
  return [
    headline(status, paint),
    '',
    table([['node', 'state', 'messages', 'root'], ...rows], width),
    ...(troubles.length === 0 ? [] : ['', ...troubles.map(paint.yellow)]),
    ...(damaged.length === 0 ? [] : ['', ...damaged.map(paint.yellow)]),
    ...(services.length === 0 ? [] : ['', ...services.map(paint.yellow)]),
    ...(versions.length === 0 ? [] : ['', ...versions]),
    ...(catchUps.length === 0 ? [] : ['', ...catchUps]),
    ...(differing.length === 0 ? [] : ['', ...differing]),
    ...(status.cells === undefined ? [] : ['', cellTable(status, width)]),
  ].join('\n');
}

/** The cells as the gateway sees them. Whether the replicas of another one agree takes a token of that cell. */
function cellTable({ cell, cells = [] }: Status, width: number | undefined): string {
  const rows = cells.map(({ name, status, hosts }) =>
    [name === cell ? `${name} (above)` : name, status, hosts.join(' ') || '-'].map(printableLine),
  );
  return table([['cell', 'state', 'hosts'], ...rows], width);
}

function headline(status: Status, paint: Painter): string {
  return `${status.cell === undefined ? '' : `cell ${printableLine(status.cell)}: `}${verdictLine(status, paint)}`;
}

function verdictLine({ nodes, consistency }: Status, { green, yellow, red }: Painter): string {
  const count = nodes.length;
  const blocked = nodes.filter(({ reachable, trouble }) => reachable && trouble !== null).map(({ name }) => name);
  const differences = knownDifferences(nodes);
  const besides = differences === undefined ? '' : `; ${differences}`;
  switch (consistency.verdict) {
    case 'equal':
      if (differences !== undefined)
        return yellow(`equal: all ${count} replicas have the same root, but ${differences}`);
      return green(count === 1 ? 'equal: there is one replica' : `equal: all ${count} replicas agree`);
    case 'behind':
      return yellow(
        `behind: some replicas lack messages that others have; ${blocked.length === 0 ? 'gossip will deliver them' : `${blocked.join(', ')} cannot store messages now`}${besides}`,
      );
    case 'forked':
      return red('forked: replicas have different histories of a log; `grapevine compare A B` shows which');
    case 'unreachable':
      return red(`unreachable: some replicas did not respond${besides}`);
  }
}

function describeTrouble({ name, state, reachable, trouble }: Status['nodes'][number]): string[] {
  const isLost = state === 'dead' && !reachable;
  return [
    ...(trouble === null
      ? []
      : [`${name} ${reachable ? 'accepts no messages' : 'did not respond'}: ${printableLine(trouble)}`]),
    ...(isLost ? [`if ${name} is gone for good, run: grapevine forget ${name}`] : []),
  ];
}

function describeDamage({ name, quarantined, mendedViews, forks }: Status['nodes'][number]): string[] {
  const segments = quarantined === 1 ? 'a damaged segment' : `${quarantined} damaged segments`;
  const records = mendedViews === 1 ? 'a damaged record' : `${mendedViews} damaged records`;
  const logs = forks === 1 ? 'a log' : `${forks} logs`;
  return [
    ...(quarantined ? [`${name} has ${segments} in quarantine and is fetching copies from its peers`] : []),
    ...(mendedViews
      ? [`${name} has repaired ${records} in its views since it started: check its disk and memory`]
      : []),
    ...(forks ? [`${name} has found ${logs} with two histories`] : []),
  ];
}

function describeBrokenObjects(nodes: Status['nodes']): string[] {
  const findings = nodes.flatMap(({ name, brokenObjects }) =>
    (brokenObjects ?? []).map((object) => ({ name, object })),
  );
  if (findings.length === 0) return [];
  const objects = Array.from(
    Map.groupBy(findings, ({ object }) => object),
    ([object, found]) => {
      return `  ${printableLine(object)} (found by ${found.map(({ name }) => name).join(', ')})`;
    },
  );
  return [
    'objects of the archive are missing, damaged or unreadable, so their messages cannot be read or erased there:',
    ...objects,
    'restore them from a backup of the bucket, and the nodes use them again',
    'or give their messages up: `grapevine fsck --archive` lists all such objects, with the ids for `grapevine erase`',
  ];
}

/** Milliseconds before its end from which a certificate is shown: two weeks, as for the alert. */
const certificateWarningMs = 14 * 86_400_000;

function describeService({ kind, name, url, available, certificates }: Status['services'][number]): string[] {
  const what =
    kind === 'gateway' ? `gateway ${printableLine(name)}` : `BFF ${printableLine(url)} (${printableLine(name)})`;
  const problem = kind === 'gateway' ? 'does not respond' : 'fails the health checks of a gateway';
  return [
    ...(available ? [] : [`${what} ${problem}`]),
    ...certificates.flatMap(({ option, expiresAt }) => {
      const leftMs = Date.parse(expiresAt) - systemClock.wallMs();
      if (leftMs > certificateWarningMs) return [];
      const expiry = leftMs > 0 ? `expires at ${expiresAt}` : `has expired at ${expiresAt}, so others refuse it`;
      return [`${what}: the certificate of ${printableLine(option)} ${expiry}`];
    }),
  ];
}

/** Lists the versions if not all processes run the same one, as during an upgrade. */
function describeVersions({ nodes, services }: Status): string[] {
  const processes = new Map<string, string[]>();
  const running = [
    ...nodes.filter(({ reachable }) => reachable).map(({ name, version, commit }) => ({ name, version, commit })),
    ...services
      .filter(({ available }) => available)
      .map(({ kind, name, url, version, commit }) => {
        return { name: kind === 'gateway' ? `gateway ${name}` : `${name} ${url}`, version, commit };
      }),
  ];
  for (const { name, version, commit } of running) {
    const release = version === null ? 'unknown' : `${version} (${commit ?? 'unknown'})`;
    processes.set(release, [...(processes.get(release) ?? []), name]);
  }
  if (processes.size < 2) return [];
  const rows = [...processes].sort().map(([release, names]) => `  ${printableLine(`${release}: ${names.join(', ')}`)}`);
  return ['different versions are running:', ...rows];
}

function describeCatchUp(name: string, { from, entries, of, bytesPerSecond }: CatchUp): string {
  const share = of === 0 ? 0 : Math.floor((100 * entries) / of);
  const rate = (bytesPerSecond / 1_000_000).toFixed(1);
  return `${name} is catching up from ${from}: ${entries} of ${of} messages (${share} %) at ${rate} MB/s`;
}

function describePair({ a, b, state, by }: Status['consistency']['pairs'][number]): string {
  if (state === 'behind') return `${a} lacks ${by} of ${b}`;
  if (state === 'ahead') return `${b} lacks ${by} of ${a}`;
  if (state === 'diverged') return `${a} and ${b} lack ${by} of each other`;
  return `${a} and ${b}: ${state}`;
}
