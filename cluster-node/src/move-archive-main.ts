/**
 * Copies an archive from NATS to S3. Its arguments are the section `archive` as JSON, and optionally `--quick`. Prints
 * its progress and then a `MoveReport` as lines of JSON. Exits with 1 and a message if the move cannot start.
 */
import { parseArgs } from 'node:util';
import { archive as archiveSchema } from '@grapevine/shared/config/archive-schema.ts';
import type { MoveReport } from '@grapevine/shared/contracts/cluster/archive-move.ts';
import { forbidGeneratedCode } from '@grapevine/shared/process/generated-code.js';
import type { Progress } from '@grapevine/shared/progress/progress.ts';
import { moveToS3 } from './archive/move-to-s3.ts';
import { openNatsArchive } from './archive/open-archive.ts';
import { S3Bucket } from './archive/s3-bucket.ts';

forbidGeneratedCode(process);

// The command has ended, and its user expects that the move has too.
process.stdout.on('error', () => process.exit(1));

await using opened = new AsyncDisposableStack();
try {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { quick: { type: 'boolean', default: false } },
  });
  const config = archiveSchema.parse(JSON.parse(positionals[0] ?? '{}'));
  if (config.servers.length === 0 || config.s3 === undefined) {
    throw new Error('a move needs archive.servers and archive.s3; name the file that has both with --config.');
  }
  const source = opened.adopt(await openNatsArchive(config, 'move'), (archive) => archive.close());
  const target = opened.adopt(new S3Bucket(config.s3), (bucket) => bucket.close());
  print(await moveToS3({ source, target, isQuick: values.quick, onProgress: print }));
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = 1;
}

function print(line: Progress | MoveReport): void {
  process.stdout.write(`${JSON.stringify(line)}\n`);
}
