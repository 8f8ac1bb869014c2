import type { ConfigSources } from '@grapevine/shared/config/load.ts';
import { WatchedFiles } from '@grapevine/shared/files/watched-files.ts';
import type { Stoppable } from '@grapevine/shared/process/lifecycle.ts';
import type { Logger } from 'pino';
import type { ConfigReload } from './config-reload.ts';

/**
 * Milliseconds between two tries of a valid file that could not be applied. Each try opens everything that the file
 * adds.
 */
const defaultReviewMs = 10_000;

/** Reloads the configuration when its file has changed and the write is complete. */
export async function watchConfig(
  config: ConfigReload,
  { file }: ConfigSources,
  logger: Logger,
  reviewMs = defaultReviewMs,
): Promise<Stoppable> {
  const what = 'configuration file';
  if (file === undefined) return { name: what, stop: async () => {} };
  // Rejected configurations have already been logged, and are shown by the admin listener.
  const reload = (): void => void config.reload().catch(() => {});
  const parse = ([text = '']: readonly string[]): string => text;
  const watched = await WatchedFiles.open({
    what,
    paths: [file],
    parse,
    onRefused: reload,
    onRestored: reload,
    logger,
  });
  watched.onChange(reload);
  // The file may have changed while the gateway started.
  if (config.differsFromFile()) reload();
  const reviews = setInterval(() => void config.review(), reviewMs).unref();
  const stop = (): Promise<void> => {
    clearInterval(reviews);
    return watched.stop();
  };
  return { name: what, stop };
}
