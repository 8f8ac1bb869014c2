import type { Config } from '@grapevine/shared/config/schema.ts';
import type { ProgressLog } from '@grapevine/shared/progress/progress-log.ts';
import type { NodePorts } from './node-ports.ts';

/** What every step of a node's start uses. */
export interface Startup extends NodePorts {
  readonly config: Config;
  readonly progress: ProgressLog;
  /** Steps add what they open. Everything is closed in reverse order when the node stops or a later step fails. */
  readonly opened: AsyncDisposableStack;
}
