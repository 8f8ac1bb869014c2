import { runService } from '@grapevine/shared/service/run-service.ts';
import { serviceName, startWebhooks } from './webhooks/service.ts';

await runService({ name: serviceName, start: startWebhooks }, process);
