import { runService } from '@grapevine/shared/process/run-service.ts';
import { serviceName, startBridge } from './bridge/service.ts';

await runService({ name: serviceName, start: startBridge }, process);
