import type { RepairReport } from '@grapevine/shared/contracts/cluster/repair.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { type Estimate, estimateFields, estimateSchema } from '@grapevine/shared/progress/progress.ts';
import { z } from 'zod';
import type { GatewayClient } from '../calls/gateway-client.ts';
import type { Output } from '../context.ts';
import { ProgressDisplay } from '../terminal/progress-display.ts';

const progressQuery = `{ cluster { nodes { name progress { ${estimateFields} } } } }`;
const nodesSchema = z.array(z.object({ name: z.string(), progress: z.array(estimateSchema).nullable() }));
const responseSchema = z.object({ cluster: z.object({ nodes: nodesSchema }) });

/**
 * Repeats the request of a repair until its report is complete, and shows the progress. The node holds each request for
 * some seconds. A node of release 0.7.0 refuses the repetition, and the result is then the partial report.
 */
export async function waitForRepair(
  first: RepairReport,
  repeat: () => Promise<RepairReport>,
  client: GatewayClient,
  stderr: Output,
): Promise<RepairReport> {
  using display = new ProgressDisplay(stderr);
  let report = first;
  try {
    while (!report.complete) {
      // The request is repeated without waiting for the progress: the node keeps a result only for seconds, and one
      // hung member can delay the progress query for that long.
      const repeated = repeat();
      const shown = fetchProgress(client, report.node).then((estimate) => estimate && display.show(estimate));
      await Promise.allSettled([repeated, shown]);
      report = await repeated;
    }
  } catch (error) {
    if (!isRepairUnderWay(error)) throw error;
  }
  return report;
}

export function isRepairUnderWay(error: unknown): boolean {
  return error instanceof GrapevineError && error.code === 'REPAIR_UNDER_WAY';
}

/**
 * The repair does not depend on this query, so a token that may not read the progress, or a bff-web of 0.7.0, is no
 * error.
 */
async function fetchProgress(client: GatewayClient, node: string): Promise<Estimate | undefined> {
  const response = await client.graphql(responseSchema, progressQuery).catch(() => undefined);
  return response?.cluster.nodes.find(({ name }) => name === node)?.progress?.at(-1);
}
