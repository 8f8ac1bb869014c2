import { resolve } from 'node:path';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import { corruptionSignals, rebuildAdvice } from '@grapevine/shared/contracts/cluster/rebuild-advice.ts';
import type { Command } from 'commander';
import { z } from 'zod';
import { dataDirOf, defaultDataDir } from '../calls/target.ts';
import { CommandError } from '../command-error.ts';
import type { Context } from '../context.ts';
import { exitCodes, type SetExitCode } from '../exit-codes.ts';
import { stoppedNodeDirectories } from '../files/node-directories.ts';
import { runTool } from '../run-tool.ts';
import { painter } from '../terminal/paint.ts';
import { printableJson, printableLine } from '../terminal/printable.ts';
import { ProgressDisplay } from '../terminal/progress-display.ts';

const reportSchema = z.object({
  origins: z.array(z.object({ origin: z.string(), size: z.int(), root: z.string(), segments: z.int() })),
  unsigned: z.int(),
  problems: z.array(z.string()),
});
type Report = z.infer<typeof reportSchema>;

interface Options {
  readonly json?: boolean;
  readonly rebuild?: boolean;
  readonly archive?: boolean;
  readonly config?: string;
}

export function addFsck(program: Command, context: Context, setExitCode: SetExitCode): void {
  program
    .command('fsck')
    .description(
      'Check the stored data of stopped nodes: recompute every root from the entries and verify all signatures.',
    )
    .argument(
      '[directory]',
      `data directory of one node or of a local cluster (default: $GRAPEVINE_DATA_DIR, else ${defaultDataDir})`,
    )
    .option(
      '--rebuild',
      'rebuild trees and views from the stored entries first; replaces the database once the new one is complete',
    )
    .option('--archive', 'also check the archive, which reads all of it; needs its configuration')
    .option('--config <file>', 'configuration file with the section `archive`')
    .option('--json', 'print one JSON object per node')
    .addHelpText(
      'after',
      `
Exit codes: 0 sound · 1 corrupted; with --rebuild, the state after the rebuild
A rebuild needs as much free disk space as the data uses. It can be stopped at any time and started again. Corrupted entries
go to quarantine, and the node fetches them from its peers.
Examples:
  grapevine fsck
  grapevine fsck /srv/grapevine/node-1
  grapevine fsck --rebuild /srv/grapevine/node-1
  grapevine fsck --archive --config grapevine.yaml /srv/grapevine/node-1`,
    )
    .action(async (directory: string | undefined, options: Options) => {
      const flags = [...(options.rebuild === true ? ['--rebuild'] : []), ...archiveFlags(context, options)];
      const dataDir = dataDirOf(context, directory === undefined ? {} : { dataDir: directory });
      for (const path of await stoppedNodeDirectories(dataDir, context, 'the check')) {
        const report = await check(context, path, flags);
        context.stdout.write(
          options.json === true ? `${printableJson({ folder: path, ...report })}\n` : describe(path, report, context),
        );
        if (report.problems.length > 0) setExitCode(exitCodes.failed);
      }
    });
}

/** Returns the flags that tell the checker where the archive is. */
function archiveFlags({ host }: Context, { archive, config }: Options): string[] {
  if (archive !== true) return [];
  const file = config === undefined ? undefined : resolve(host.cwd(), config);
  const section = loadConfig({ file, environment: host.env }).archive;
  if (section.servers.length > 0 || section.s3 !== undefined) return ['--archive', JSON.stringify(section)];
  throw new CommandError(
    'the configuration names no archive; set archive.s3 or archive.servers, or name the file with --config.',
  );
}

/** Runs the check in a separate process, because reading a corrupted store can crash the process that reads it. */
async function check(context: Context, directory: string, flags: readonly string[]): Promise<Report> {
  using display = new ProgressDisplay(context.stderr);
  const { result, code, signal, errors } = await runTool(context, ['fsck', directory, ...flags], display.note);
  const report = reportSchema.safeParse(result).data;
  if (report !== undefined) return report;
  const ending = signal ?? `code ${code}`;
  const words = errors.split('\n').at(-1) ?? '';
  const advice = signal !== null && corruptionSignals.includes(signal) ? [rebuildAdvice(directory)] : [];
  const failure = `The check failed with ${ending}${words === '' ? '' : `: ${words}`}`;
  return { origins: [], unsigned: 0, problems: [[failure, ...advice].join('. ')] };
}

function describe(directory: string, { origins, unsigned, problems }: Report, { stdout }: Context): string {
  const { green, red } = painter(stdout);
  const entries = origins.reduce((sum, { size }) => sum + size, 0);
  const verdict = problems.length === 0 ? green('sound') : red('not sound');
  const lines = [
    `${directory}: ${verdict} (origins: ${origins.length}, entries: ${entries}, problems: ${problems.length})`,
  ];
  for (const { origin, size, root, segments } of origins) {
    lines.push(`  origin ${origin}  entries ${size}  segments ${segments}  root ${root}`);
  }
  if (unsigned > 0) lines.push(`  last commit before a crash  entries ${unsigned}  signed at the next start`);
  for (const problem of problems) lines.push(`  ${red('✘')} ${printableLine(problem)}`);
  return `${lines.join('\n')}\n`;
}
