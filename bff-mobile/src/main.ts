import { runService } from '@grapevine/shared/process/run-service.ts';
import { serviceName, startMobileService } from './service.ts';

await runService({ name: serviceName, start: startMobileService }, process);
