import { z } from 'zod';
import { baseUrl, port } from './fields.ts';

/** The most planned processes: enough for 200 hosts. While a console is open, bff-web asks all of them at once. */
const maxProcesses = 1_024;

/** The file `bffWeb.processesFile`: the processes that a cluster should have. */
export const plannedProcessesSchema = z
  .array(
    z.object({
      role: z.enum(['gateway', 'bff-web', 'bff-mobile', 'bff-service', 'node', 'webhooks', 'bridge']),
      host: z.string(),
      /** The name of a node. */
      name: z.string().optional(),
      /** Where the process serves `/healthz` and `/metrics`. Absent if other hosts cannot reach that. */
      url: baseUrl.optional(),
      /** The port at which a gateway serves clients. Absent if other hosts cannot reach it. */
      publicPort: port.optional(),
      /** The address of that port. Default: `host`. */
      publicHost: z.string().optional(),
    }),
  )
  .max(maxProcesses);
export type PlannedProcess = z.infer<typeof plannedProcessesSchema>[number];
