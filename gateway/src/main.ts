import { runService } from '@grapevine/shared/service/run-service.ts';
import { gatewayService } from './service.ts';

await runService(gatewayService(), process);
