/** The command line with all services of a cluster, for `grapevine up --single`. */
import { resolve } from 'node:path';
import type { Service } from '@grapevine/shared/run-service.ts';
import { startMobileService } from '../../bff-mobile/src/service.ts';
import { startRpcService } from '../../bff-service/src/service.ts';
import { startWebService } from '../../bff-web/src/service.ts';
import { startBridge } from '../../bridge/src/service.ts';
import { runCommandLine } from '../../cli/src/command-line.ts';
import type { CreatePart } from '../../cli/src/supervisor/part.ts';
import type { ServiceName } from '../../cli/src/supervisor/plan.ts';
import { startNode } from '../../cluster-node/src/start/start-node.ts';
import { gatewayService } from '../../gateway/src/service.ts';
import { startWebhooks } from '../../webhooks/src/service.ts';
import { InProcessPart } from './in-process-part.ts';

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
    last = last.then(launch);
    return last;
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
