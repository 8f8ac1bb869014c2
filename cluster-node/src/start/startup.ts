import type { Config } from '@grapevine/shared/config/schema.ts';
import type { Logger } from 'pino';
import type { Registry } from 'prom-client';

/** What every step of a node's start uses. */
export interface Startup {
  readonly config: Config;
  readonly logger: Logger;
  readonly metrics: Registry;
  /** Steps add what they open. It is closed in reverse order when the node stops or a later step fails. */
  readonly opened: AsyncDisposableStack;
}

/** Starts a background task, and stops it before everything that was opened earlier. */
export function runTask({ opened }: Startup, task: { start(): void; stop(): Promise<void> | void }): void {
  task.start();
  opened.defer(() => task.stop());
}
