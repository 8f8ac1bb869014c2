import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { gatewayWarnings } from '@grapevine/shared/config/warnings.ts';
import { flushLog } from '@grapevine/shared/process/logging.ts';
import type { Logger } from 'pino';

/**
 * Logs the warnings of `config check` about the gateway, and waits half a second at most until the log is written. The
 * log is written in batches, and a script that reads the log right after a start or a reload must not miss a warning.
 */
export async function logWarnings(config: GatewayConfig, logger: Logger): Promise<void> {
  for (const warning of gatewayWarnings(config)) logger.warn(warning);
  await flushLog(logger);
}
