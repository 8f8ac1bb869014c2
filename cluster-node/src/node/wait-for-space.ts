import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import type { Logger } from 'pino';

/** Milliseconds between attempts, as in the store. */
const retryMs = 1_000;

/** Repeats a step of the start while it throws `DISK_FULL`, however long that takes: a restart would free no space. */
export async function waitForSpace<Result>(
  step: () => Promise<Result>,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
): Promise<Result> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await step();
    } catch (error) {
      if (!(error instanceof GrapevineError) || error.code !== 'DISK_FULL') throw error;
      if (attempt === 1) logger.error({ err: error }, 'the start continues when the disk has free space');
    }
    await pause(retryMs, undefined, clock);
  }
}
