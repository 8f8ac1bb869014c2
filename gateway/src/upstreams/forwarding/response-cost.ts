import { costHeader } from '@grapevine/shared/contracts/headers.ts';
import type { RequestContext } from '../../request/request-context.ts';
import type { UpstreamResponse } from '../engines/upstream-response.ts';

/** Charges the caller with the cost of its request, if the upstream reported one. */
export async function chargeCost({ headers }: UpstreamResponse, context: RequestContext): Promise<void> {
  const text = headers[costHeader];
  if (typeof text !== 'string' || !/^\d{1,9}$/.test(text)) return;
  context.cost = Number(text);
  if (context.cost > 0) await context.chargeCost?.(context, context.cost);
}
