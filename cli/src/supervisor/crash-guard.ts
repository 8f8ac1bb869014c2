import { existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import type { OnProgress } from '@grapevine/shared/progress/progress.ts';
import { ProgressLog } from '@grapevine/shared/progress/progress-log.ts';
import type { Service } from '@grapevine/shared/run-service/run-service.ts';

/** A node that has run for this many milliseconds has read the parts of its database that every start needs. */
const provenMs = 60_000;

/**
 * A corrupted database can crash the process that reads it, and with it all services of the host. So a marker file
 * exists during the node's first minute. If a crashed process has left that file behind, `crashesCheck` reads the
 * database in another process first.
 */
export function guardCrashes(
  start: Service['start'],
  crashesCheck: (directory: string, onProgress: OnProgress) => Promise<boolean>,
) {
  return async (...[config, logger, sources]: Parameters<Service['start']>): ReturnType<Service['start']> => {
    const { dataDir } = config.node;
    const mark = `${dataDir}/starting`;
    if (existsSync(mark) && (await crashesCheck(dataDir, new ProgressLog(logger, systemClock).note))) {
      const message = `The database in ${dataDir} crashes the process that reads it. Move the directory away.`;
      throw new GrapevineError('DATA_DAMAGED', message);
    }
    // Errors are ignored: a new node has no directory yet, and the node itself reports a directory that it cannot write
    // to.
    await writeFile(mark, '').catch(() => {});
    const unmark = (): Promise<void> => rm(mark).catch(() => {});
    const node = await start(config, logger, sources).catch((error: unknown) =>
      unmark().then(() => Promise.reject(error)),
    );
    const proven = setTimeout(unmark, provenMs).unref();
    const stop = (): Promise<void> => {
      clearTimeout(proven);
      return unmark();
    };
    return { ...node, parts: [{ name: mark, stop }, ...node.parts] };
  };
}
