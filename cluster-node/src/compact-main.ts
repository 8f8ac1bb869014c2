/**
 * Compacts the data directory that its argument names. Prints its progress and then its result as lines of JSON,
 * or exits with 1 and a message.
 */
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { forbidGeneratedCode } from '@grapevine/shared/process/generated-code.js';
import { compactDirectory } from './store/compaction/compact-directory.ts';

forbidGeneratedCode(process);

// Exiting at once would leave the unfinished copy on the disk until the node starts.
const stopped = new AbortController();
const stop = (): void => stopped.abort(new GrapevineError('UNAVAILABLE', 'The compaction was interrupted.'));
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, stop);
// The command has ended, and its user expects that the compaction has too.
process.stdout.on('error', stop);

try {
  const onProgress = (progress: object): void => {
    stopped.signal.throwIfAborted();
    print(progress);
  };
  print(await compactDirectory(process.argv[2] ?? '', { onProgress }));
} catch (error) {
  process.stderr.write(`${error instanceof GrapevineError ? `${error.message} [${error.code}]` : String(error)}\n`);
  process.exitCode = 1;
}

function print(line: object): void {
  process.stdout.write(`${JSON.stringify(line)}\n`);
}
