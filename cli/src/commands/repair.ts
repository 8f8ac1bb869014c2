import {
  type OriginRepair,
  type RepairReport,
  repairReportSchema,
} from '@grapevine/shared/contracts/cluster/repair.ts';
import type { Command } from 'commander';
import { z } from 'zod';
import { gatewayFor } from '../calls/gateway-client.ts';
import { addTargetOptions, type JsonOptions } from '../calls/target.ts';
import { CommandError } from '../command-error.ts';
import type { Context } from '../context.ts';
import { exitCodes, type SetExitCode } from '../exit-codes.ts';
import { confirm } from '../terminal/confirm.ts';
import { painter } from '../terminal/paint.ts';
import { printableJson, printableLine } from '../terminal/printable.ts';
import { table } from '../terminal/table.ts';
import { isRepairUnderWay, waitForRepair } from './repair-wait.ts';

interface RepairOptions extends JsonOptions {
  readonly origin?: string;
  readonly from?: string;
  readonly adopt?: string;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

const mutation = `mutation ($node: ID!, $origin: ID, $from: ID, $adopt: ID, $dryRun: Boolean) {
  repair(node: $node, origin: $origin, from: $from, adopt: $adopt, dryRun: $dryRun) {
    node dryRun complete indexes
    origins {
      origin state size checked damaged mended treeNodes
      left { firstSeq endSeq damage why } fork { seq own other peer }
      setAside { peer folder firstSeq endSeq messages { seq id topic author } rewritten { revocations erasures } }
    }
  }
}`;

export function addRepair(program: Command, context: Context, setExitCode: SetExitCode): void {
  const command = program
    .command('repair')
    .description('Check the data of a running node now, and repair corruption from its peers.')
    .argument('<node>', 'name of a node, such as node-1')
    .option('--origin <origin>', 'only the log of this origin')
    .option('--from <node>', 'fetch copies from this node only')
    .option('--adopt <node>', 'resolve forks by taking over the history of this node')
    .option('--dry-run', 'show what would be repaired, change nothing')
    .option('--yes', 'do not ask for confirmation')
    .option('--json', 'print the whole report')
    .addHelpText(
      'after',
      `
Shows the planned repairs and asks for confirmation. The command checks logs, their trees and every record of the
indexes. Nodes also do that by themselves, about once an hour.
Except with --adopt, the command waits for the result, and shows the progress. If you interrupt the command, the node
continues, and the same command waits again.
A forked log has two histories, and an operator decides which one stays. --adopt replaces the history on <node> with
that of the other node, and keeps the old one in a separate directory. Its revocations and erasures stay in force. See docs/operations/corruption-and-forks.md.
Needs a token with the scope cluster:admin.
Exit codes: ${exitCodes.ok} no corruption left · ${exitCodes.failed} corrupted, forked, not fully checked, or not confirmed · ${exitCodes.unreachable} node unreachable · ${exitCodes.usage} wrong usage, or no terminal to ask and no --yes
Examples:
  grapevine repair node-1
  grapevine repair node-1 --from node-2 --yes
  grapevine repair node-1 --dry-run --json
  grapevine repair node-1 --adopt node-2`,
    );
  addTargetOptions(command);
  command.action(async (node: string, options: RepairOptions) => {
    const { origin, from, adopt, dryRun = false, yes = false, json = false } = options;
    if (!dryRun && !yes && context.stdin.isTTY !== true) {
      throw new CommandError(
        'cannot ask for confirmation, because standard input is not a terminal; add --yes to repair, or --dry-run to change nothing.',
        exitCodes.usage,
      );
    }
    const client = await gatewayFor(context, options);
    const call = async (isDry: boolean): Promise<RepairReport> => {
      const responseSchema = z.object({ repair: repairReportSchema });
      const variables = { node, origin, from, adopt, dryRun: isDry };
      return (await client.graphql(responseSchema, mutation, variables)).repair;
    };
    const print = (report: RepairReport): void => {
      context.stdout.write(`${json ? printableJson(report) : describe(report, adopt, context)}\n`);
      setExitCode(isSound(report) ? exitCodes.ok : exitCodes.failed);
    };
    const repair = async (): Promise<void> => {
      const first = await call(false);
      if (first.complete || adopt !== undefined) return print(first);
      // The node repairs quarantined records first. That result is printed now, instead of after the check of a large
      // store.
      if (!json && first.origins.some(({ damaged }) => damaged > 0)) {
        context.stdout.write(`${describe(first, adopt, context)}\n\n`);
      }
      print(await waitForRepair(first, () => call(false), client, context.stderr));
    };
    if (dryRun) return print(await call(true));
    if (yes) return repair();
    const repairIfConfirmed = async (question: string): Promise<void> => {
      if (!(await confirm(context, question))) throw new CommandError('nothing was changed.');
      await repair();
    };
    const plan = await call(true).catch((error: unknown) => {
      if (adopt !== undefined || !isRepairUnderWay(error)) throw error;
    });
    if (plan === undefined) {
      return repairIfConfirmed(`${node} is already running a repair. Wait for it, or start another if it has ended?`);
    }
    const toDo = adopt === undefined ? 'damaged' : 'forked';
    const hasWork = plan.indexes > 0 || plan.origins.some(({ state }) => state === toDo);
    if (isSound(plan) || (plan.complete && !hasWork)) return print(plan);
    context.stderr.write(`${describe(plan, adopt, context)}\n\n`);
    const question =
      adopt === undefined ? `Repair ${node} now?` : `Replace the forked history of ${node} by the one of ${adopt} now?`;
    await repairIfConfirmed(question);
  });
}

const soundStates: ReadonlySet<OriginRepair['state']> = new Set(['sound', 'mended', 'adopted']);

function isSound({ origins, complete, dryRun, indexes }: RepairReport): boolean {
  return complete && !(dryRun && indexes > 0) && origins.every(({ state }) => soundStates.has(state));
}

function describe(report: RepairReport, adopt: string | undefined, { stdout }: Context): string {
  const { origins, complete, dryRun, indexes } = report;
  const { green, yellow, red } = painter(stdout);
  const isCorrupted = (dryRun && indexes > 0) || origins.some(({ state }) => state === 'damaged' || state === 'forked');
  const colour = isCorrupted ? red : complete ? green : yellow;
  const rows = origins
    .filter(({ state }) => state !== 'sound' && state !== 'adopted')
    .map(({ origin, state, checked, size, damaged, mended, treeNodes }) => [
      origin,
      state,
      `${checked} of ${size}`,
      String(damaged),
      String(mended),
      String(treeNodes),
    ]);
  const header = ['origin', 'state', 'checked', 'damaged', 'repaired', 'tree nodes'];
  return [
    colour(adopt === undefined || origins.length > 0 ? sentence(report) : nothingForked(report, adopt)),
    ...(rows.length === 0 ? [] : ['', table([header, ...rows], stdout.columns)]),
    ...origins.flatMap(describeLeft),
    ...origins.flatMap((one) => describeFork(one, report.node)),
    ...origins.flatMap((one) => describeSetAside(one, report.node)),
    ...(complete ? [] : ['', unfinished(report)]),
  ].join('\n');
}

function sentence({ node, dryRun, origins, complete, indexes }: RepairReport): string {
  const sum = (of: (origin: OriginRepair) => number): number => origins.reduce((total, one) => total + of(one), 0);
  const damaged = sum((one) => one.damaged);
  const mended = sum((one) => one.mended);
  const nodes = sum((one) => one.treeNodes);
  const inState = (wanted: OriginRepair['state']): number => origins.filter(({ state }) => state === wanted).length;
  const forked = inState('forked');
  const adopted = inState('adopted');
  const parts = [
    ...(adopted === 0
      ? []
      : [adopted === 1 ? 'the history of 1 log was replaced' : `the histories of ${adopted} logs were replaced`]),
    ...(forked === 0 ? [] : [`${logs(forked)} forked and not changed`]),
    ...(damaged === 0
      ? []
      : [dryRun ? `${ranges(damaged)} would be repaired` : `${mended} of ${ranges(damaged)} repaired`]),
    ...(nodes === 0 ? [] : [dryRun ? `${nodes} tree nodes would be repaired` : `${nodes} tree nodes repaired`]),
    ...(indexes === 0
      ? []
      : [`${indexes === 1 ? '1 index' : `${indexes} indexes`} ${dryRun ? 'would be ' : ''}repaired`]),
  ];
  if (parts.length > 0) return `${node}: ${parts.join(', ')}`;
  return complete ? `${node}: no corruption found` : `${node}: no corruption found so far`;
}

function describeLeft({ origin, left, damaged, mended }: OriginRepair): string[] {
  if (left.length === 0) return [];
  const hidden = damaged - mended - left.length;
  return [
    '',
    `${origin}:`,
    ...left.map(
      ({ firstSeq, endSeq, damage, why }) =>
        `  ${entries(firstSeq, endSeq - 1)}: ${printableLine(damage)} ${printableLine(why)}`,
    ),
    ...(hidden > 0 ? [`  and ${hidden} more`] : []),
  ];
}

function nothingForked({ node, complete }: RepairReport, adopt: string): string {
  return complete ? `${node}: no log is forked between it and ${adopt}` : `${node}: no response from ${adopt} yet`;
}

function describeFork({ origin, state, fork }: OriginRepair, node: string): string[] {
  if (fork === null || state === 'adopted') return [];
  const { seq, own, other, peer } = fork;
  return [
    '',
    `${origin} has two signed histories from entry ${seq}:`,
    `  here  ${own}`,
    `  ${peer}  ${other}`,
    `Decide which one stays. To keep the one of ${node}, run this for each node that has the other one:`,
    `  grapevine repair NODE --adopt ${node}`,
    `To keep the one of ${peer}:`,
    `  grapevine repair ${node} --adopt ${peer}`,
    `This moves the history of ${node} to a separate directory first. See docs/operations/corruption-and-forks.md.`,
  ];
}

function describeSetAside({ origin, setAside }: OriginRepair, node: string): string[] {
  if (setAside === null) return [];
  const { peer, folder, firstSeq, endSeq, messages, rewritten } = setAside;
  const hidden = endSeq - firstSeq - messages.length;
  return [
    '',
    `${origin} now has the history of ${peer}. ${node} had different ${entries(firstSeq, endSeq - 1)}; they are kept in its data directory, in ${printableLine(folder)}:`,
    ...messages.map(({ seq, id, topic, author }) => `  ${seq}  ${id}  ${topic}  ${printableLine(author)}`),
    ...(hidden > 0 ? [`  and ${hidden} more`] : []),
    `${node} has written the revocations and erasures among them again, so they stay in force (revocations: ${rewritten.revocations}, erasures: ${rewritten.erasures}).`,
    'Repeat any changes of schemas and groups among them. See docs/operations/corruption-and-forks.md.',
  ];
}

function unfinished({ dryRun, node }: RepairReport): string {
  return dryRun
    ? 'The check ran out of time before it reached the end. Without --dry-run, it continues until everything is checked.'
    : `The repair continues in the background; \`grapevine status\` shows its progress, and what ${node} has in quarantine.`;
}

function entries(first: number, last: number): string {
  return first === last ? `entry ${first}` : `entries ${first} to ${last}`;
}

function logs(count: number): string {
  return count === 1 ? '1 log is' : `${count} logs are`;
}

function ranges(count: number): string {
  return count === 1 ? '1 corrupted range' : `${count} corrupted ranges`;
}
