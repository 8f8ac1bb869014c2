import { forbidGeneratedCode } from '@grapevine/shared/process/generated-code.js';
import { runService } from '@grapevine/shared/run-service/run-service.ts';
import { serviceName, startWebhooks } from './webhooks/service.ts';

forbidGeneratedCode(process);

await runService({ name: serviceName, start: startWebhooks }, process);
