import { resolve } from 'node:path';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import { type MoveReport, moveReportSchema } from '@grapevine/shared/contracts/cluster/archive-move.ts';
import type { Command } from 'commander';
import { CommandError } from '../command-error.ts';
import type { Context } from '../context.ts';
import { exitCodes, type SetExitCode } from '../exit-codes.ts';
import { runTool } from '../run-tool.ts';
import { painter } from '../terminal/paint.ts';
import { printableJson, printableLine } from '../terminal/printable.ts';
import { ProgressDisplay } from '../terminal/progress-display.ts';

interface Options {
  readonly config?: string;
  readonly quick?: boolean;
  readonly json?: boolean;
}

export function addMoveArchive(program: Command, context: Context, setExitCode: SetExitCode): void {
  program
    .command('move-archive')
    .description('Copy the archive from NATS to S3 and verify the copy, while the cluster runs.')
    .option('--config <file>', 'configuration file with `archive.servers` and `archive.s3`')
    .option('--quick', 'after a complete run: read only the objects that have changed since')
    .option('--json', 'print the result as JSON')
    .addHelpText(
      'after',
      `
Exit codes: 0 S3 has every object · 1 it does not
It can be stopped at any time and started again, and changes nothing in NATS. Follow the steps in docs/how-to/archive.md#moving-from-nats-to-s3: their
order ensures that nothing is lost and that erased messages stay erased.
Examples:
  grapevine move-archive --config moving.yaml
  grapevine move-archive --config moving.yaml --quick`,
    )
    .action(async (options: Options) => {
      const report = await move(context, options);
      context.stdout.write(options.json === true ? `${printableJson(report)}\n` : describe(report, context));
      if (report.problems.length > 0) setExitCode(exitCodes.failed);
    });
}

async function move(context: Context, { config, quick }: Options): Promise<MoveReport> {
  const { host } = context;
  const file = config === undefined ? undefined : resolve(host.cwd(), config);
  const { archive } = loadConfig({ file, environment: host.env });
  const args = [JSON.stringify(archive), ...(quick === true ? ['--quick'] : [])];
  using display = new ProgressDisplay(context.stderr);
  const { result, code, signal, errors } = await runTool(context, ['move-archive', ...args], display.note);
  if (code === 0 && result !== undefined) return moveReportSchema.parse(result);
  throw new CommandError(errors || `the move was ended by ${signal}; start it again.`);
}

function describe({ objects, copied, unchanged, problems }: MoveReport, { stdout }: Context): string {
  const { green, red } = painter(stdout);
  const verdict = problems.length === 0 ? green('complete') : red('not complete');
  const lines = problems.map((problem) => `  ${red('✘')} ${printableLine(problem)}\n`);
  return `${verdict} (objects: ${objects}, copied: ${copied}, unchanged: ${unchanged})\n${lines.join('')}`;
}
