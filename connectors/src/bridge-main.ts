import { runService } from '@grapevine/shared/run-service/run-service.ts';
import { serviceName, startBridge } from './bridge/service.ts';

await runService({ name: serviceName, start: startBridge }, process);
