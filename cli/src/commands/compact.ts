import { type CompactionResult, compactionResultSchema } from '@grapevine/shared/contracts/cluster/compaction.ts';
import type { Command } from 'commander';
import { dataDirOf, defaultDataDir } from '../calls/target.ts';
import { CommandError } from '../command-error.ts';
import type { Context } from '../context.ts';
import { stoppedNodeDirectories } from '../files/node-directories.ts';
import { runTool } from '../run-tool.ts';
import { byteSize } from '../terminal/byte-size.ts';
import { printableJson, printableLine } from '../terminal/printable.ts';
import { ProgressDisplay } from '../terminal/progress-display.ts';

export function addCompact(program: Command, context: Context): void {
  program
    .command('compact')
    .description('Shrink the database files of stopped nodes, and return their unused space to the system.')
    .argument(
      '[directory]',
      `data directory of one node or of a local cluster (default: $GRAPEVINE_DATA_DIR, else ${defaultDataDir})`,
    )
    .option('--json', 'print {"directory", "beforeBytes", "afterBytes"} for each node')
    .addHelpText(
      'after',
      `
Exit codes: 0 done · 1 a node runs, its disk has too little room, or its file is corrupted
It needs as much free disk space as the data uses, and can be stopped at any time. A node keeps its origin and its votes.
Examples:
  grapevine compact
  grapevine compact /srv/grapevine/node-1`,
    )
    .action(async (named: string | undefined, { json }: { readonly json?: boolean }) => {
      const dataDir = dataDirOf(context, named === undefined ? {} : { dataDir: named });
      for (const folder of await stoppedNodeDirectories(dataDir, context, 'the copy')) {
        const result = await compact(folder, context);
        context.stdout.write(`${json === true ? printableJson({ folder, ...result }) : describe(folder, result)}\n`);
      }
    });
}

async function compact(folder: string, context: Context): Promise<CompactionResult> {
  using display = new ProgressDisplay(context.stderr);
  const { result, signal, errors } = await runTool(context, ['compact', folder], display.note);
  if (result !== undefined) return compactionResultSchema.parse(result);
  if (signal === null) throw new CommandError(`${folder}: ${errors}`);
  throw new CommandError(
    `${folder}: the compaction was ended by ${signal}, which loses no data; \`grapevine fsck\` shows whether the file is corrupted.`,
  );
}

function describe(folder: string, { beforeBytes, afterBytes }: CompactionResult): string {
  const [before, after] = [beforeBytes, afterBytes].map(byteSize);
  const outcome = afterBytes < beforeBytes ? `compacted from ${before} to ${after}` : `already compact at ${before}`;
  return `${printableLine(folder)}: ${outcome}`;
}
