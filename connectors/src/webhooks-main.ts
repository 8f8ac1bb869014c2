import { runService } from '@grapevine/shared/run-service/run-service.ts';
import { serviceName, startWebhooks } from './webhooks/service.ts';

await runService({ name: serviceName, start: startWebhooks }, process);
