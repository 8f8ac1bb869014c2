import { statSync } from 'node:fs';
import { join } from 'node:path';
import { CommandError } from '../command-error.ts';
import type { HostProcess } from '../context.ts';

/**
 * Returns the path of the configuration file. If `config` is a directory, it becomes the working directory, so that
 * relative paths in its `grapevine.yaml` work wherever the directory was copied to.
 */
export function enterDirectory(config: string, host: HostProcess): string {
  try {
    if (statSync(config, { throwIfNoEntry: false })?.isDirectory() !== true) return config;
    host.chdir(config);
  } catch (error) {
    throw new CommandError(`cannot open ${config} (${(error as NodeJS.ErrnoException).code}).`);
  }
  return join(host.cwd(), 'grapevine.yaml');
}
