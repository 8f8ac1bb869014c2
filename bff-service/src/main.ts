import { runService } from '@grapevine/shared/run-service/run-service.ts';
import { serviceName, startRpcService } from './service.ts';

await runService({ name: serviceName, start: startRpcService }, process);
