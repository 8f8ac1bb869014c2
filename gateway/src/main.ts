import { runService } from '@grapevine/shared/process/run-service.ts';
import { gatewayService } from './service.ts';

await runService(gatewayService(), process);
