/** The command line with all services of a cluster, for `grapevine up --single`. */
import { resolve } from 'node:path';
import { forbidGeneratedCode } from '@grapevine/shared/process/generated-code.js';
import type { Service } from '@grapevine/shared/run-service/run-service.ts';
import { startMobileService } from '../../bff-mobile/src/service.ts';
import { startRpcService } from '../../bff-service/src/service.ts';
import { startWebService } from '../../bff-web/src/service.ts';
import { startNode } from '../../cluster-node/src/start/start-node.ts';
import { startBridge } from '../../connectors/src/bridge/service.ts';
import { startWebhooks } from '../../connectors/src/webhooks/service.ts';
import { gatewayService } from '../../gateway/src/service.ts';
import { runCommandLine } from './command-line.ts';
import { InProcessPart } from './supervisor/in-process-part.ts';
import type { CreatePart } from './supervisor/part.ts';
import type { ServiceName } from './supervisor/plan.ts';

forbidGeneratedCode(process);

const services: Readonly<Record<ServiceName, Service['start']>> = {
  'cluster-node': startNode,
  'bff-web': startWebService,
  'bff-mobile': startMobileService,
  'bff-service': startRpcService,
  gateway: gatewayService().start,
  webhooks: startWebhooks,
  bridge: startBridge,
};

function servicesHere(configFile: string | undefined): CreatePart {
  // Layers start one after the other, so that the first call to the layer below succeeds.
  let last: Promise<void> = Promise.resolve();
  const inTurn = (launch: () => Promise<void>): Promise<void> => {
    const launched = last.then(launch);
    // A service that is added later can fail without ending the cluster.
    last = launched.catch(() => {});
    return launched;
  };
  return (options) =>
    new InProcessPart({
      ...options,
      // More gateway workers would be more processes.
      environment: { ...options.environment, GRAPEVINE_GATEWAY__WORKERS: '1' },
      startService: services[options.plan.service],
      configFile,
      ownPid: process.pid,
      inTurn,
    });
}

let hasCrashed = false;
/** Reports an error that no service handled, and stops the whole cluster. */
function crash(error: unknown): void {
  hasCrashed = true;
  process.stderr.write(`grapevine: stopping after an error: ${error instanceof Error ? error.stack : error}\n`);
  const isStopping = process.emit('SIGTERM', 'SIGTERM');
  if (!isStopping) process.exit(1);
}
process.on('uncaughtException', crash);
process.on('unhandledRejection', crash);

const exitCode = await runCommandLine(process, { root: resolve(import.meta.dirname, '../..'), servicesHere });
process.exit(hasCrashed ? 1 : exitCode);
