/**
 * Checks one data directory. With `--rebuild`, rebuilds its database first. With `--archive JSON`, also checks the
 * archive with this configuration. Prints JSON, one object per line: its progress, and at the end the report. Exits
 * with 0 if the directory is sound, 1 if not, and 2 after invalid arguments.
 *
 * This is a separate process because LMDB trusts the structure of its file: if that is corrupted, a read may crash the
 * process. Callers therefore treat an exit without a report as corruption.
 */
import { parseArgs } from 'node:util';
import { archive as archiveSchema } from '@grapevine/shared/config/archive-schema.ts';
import { forbidGeneratedCode } from '@grapevine/shared/process/generated-code.js';
import type { Archive } from './archive/archive.ts';
import { openArchive } from './archive/open-archive.ts';
import { fsck } from './integrity/fsck/fsck.ts';
import { Problems } from './integrity/fsck/problems.ts';
import { rebuildDirectory } from './integrity/fsck/rebuild-directory.ts';

forbidGeneratedCode(process);

try {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { rebuild: { type: 'boolean', default: false }, archive: { type: 'string' } },
  });
  const [dataDir, ...rest] = positionals;
  if (dataDir === undefined || rest.length > 0) throw new TypeError('Expected one data directory.');
  const config = values.archive === undefined ? undefined : archiveSchema.parse(JSON.parse(values.archive));
  await check(dataDir, values.rebuild, config && (await openArchive(config, 'fsck')));
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = 2;
}

async function check(dataDir: string, isRebuild: boolean, archive: Archive | undefined): Promise<void> {
  const failed = isRebuild ? await rebuildAndReport(dataDir) : [];
  const report = await fsck(dataDir, archive, print);
  await archive?.close();
  const problems = [...failed, ...report.problems];
  print({ ...report, problems });
  process.exitCode = problems.length === 0 ? 0 : 1;
}

/** Rebuilds the database. Returns the reason if that fails. */
async function rebuildAndReport(directory: string): Promise<readonly string[]> {
  const problems = new Problems();
  try {
    await rebuildDirectory(directory, print);
  } catch (error) {
    problems.addError('Not rebuilt', error);
  }
  return problems.list();
}

function print(line: object): void {
  process.stdout.write(`${JSON.stringify(line)}\n`);
}
