import { costHeader } from '@grapevine/shared/contracts/headers.ts';
import type { RequestContext } from '../../request/request-context.ts';
import type { UpstreamResponse } from '../engines/upstream-response.ts';

/** Charges the caller with the cost of its request. Returns undefined if the upstream reported none. */
export function chargeCost({ headers }: UpstreamResponse, context: RequestContext): Promise<void> | undefined {
  const text = headers[costHeader];
  if (typeof text !== 'string' || !/^\d{1,9}$/.test(text)) return undefined;
  context.cost = Number(text);
  return context.cost > 0 ? context.chargeCost?.(context, context.cost) : undefined;
}
