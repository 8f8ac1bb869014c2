import { forbidGeneratedCode } from '@grapevine/shared/process/generated-code.js';
import { runService } from '@grapevine/shared/run-service/run-service.ts';
import { gatewayService } from './service.ts';

forbidGeneratedCode(process);

await runService(gatewayService(), process);
