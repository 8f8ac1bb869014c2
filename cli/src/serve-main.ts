import { resolve } from 'node:path';
import { forbidGeneratedCode } from '@grapevine/shared/process/generated-code.js';
import type { OnProgress } from '@grapevine/shared/progress/progress.ts';
import { runService } from '@grapevine/shared/run-service/run-service.ts';
import { allServices } from './all-services.ts';
import { runTool } from './run-tool.ts';
import { guardCrashes } from './supervisor/crash-guard.ts';
import { serviceSections, startHost } from './supervisor/start-host.ts';

forbidGeneratedCode(process);

const context = { root: resolve(import.meta.dirname, '../..'), host: process };
const crashesCheck = async (directory: string, onProgress: OnProgress) =>
  (await runTool(context, ['fsck', directory], onProgress)).signal !== null;
const services = { ...allServices, 'cluster-node': guardCrashes(allServices['cluster-node'], crashesCheck) };
await runService(
  { name: 'serve', optionalSections: serviceSections, start: (...given) => startHost(services, ...given) },
  process,
);
