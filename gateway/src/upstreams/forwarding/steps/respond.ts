import type { RouteTable } from '@grapevine/shared/routes/route-table.ts';
import type { Step } from '../../../request/request-context.ts';
import { deliverResponse } from '../deliver-response.ts';

/** Sends the fixed responses of routes. Returns undefined if no route has a fixed response. */
export function respond({ routes }: RouteTable): Step | undefined {
  if (routes.every(({ config }) => config.respond === undefined)) return undefined;
  return (request, response, next) => {
    const fixed = request.context.route?.config.respond;
    if (fixed === undefined) return next();
    const body = Buffer.from(fixed.body);
    const headers = { 'content-type': 'text/plain; charset=utf-8', 'content-length': String(body.length) };
    deliverResponse({ status: fixed.status, headers, body }, request, response);
  };
}
