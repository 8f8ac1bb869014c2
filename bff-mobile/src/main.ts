import { runService } from '@grapevine/shared/service/run-service.ts';
import { serviceName, startMobileService } from './service.ts';

await runService({ name: serviceName, start: startMobileService }, process);
