import { runService } from '@grapevine/shared/process/run-service.ts';
import { serviceName, startWebhooks } from './webhooks/service.ts';

await runService({ name: serviceName, start: startWebhooks }, process);
