import { coversPath } from '@grapevine/shared/config/gateway/route-problems.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { pathOf } from '@grapevine/shared/http/target-path.ts';
import type { RouteTable } from '@grapevine/shared/routes/route-table.ts';
import type { Step } from '../../request/request-context.ts';
import { ClientDisconnected } from '../../upstreams/engines/failures.ts';
import { deliverResponse } from '../../upstreams/forwarding/deliver-response.ts';
import { Composition, type CompositionPorts } from '../composition.ts';
import { PartRequest } from '../part-request.ts';

/**
 * Responds on composed routes. `deadlineMs` applies to routes that do not set a deadline. Returns undefined if no route
 * is composed.
 */
export function compose({ routes }: RouteTable, deadlineMs: number, ports: CompositionPorts): Step | undefined {
  if (routes.every(({ config }) => config.compose === undefined)) return undefined;
  return async (request, response, next) => {
    const { route } = request.context;
    if (route?.config.compose === undefined) return next();
    try {
      const composition = new Composition(request, route, ports);
      const json = Buffer.from(await composition.run(route.config.compose, route.config.deadlineMs ?? deadlineMs));
      if (request.context.finished) return;
      const headers = {
        'content-type': 'application/json',
        'content-length': String(json.length),
        // Parts differ in who may read them and for how long. Each part is cached by its own route.
        'cache-control': 'no-store',
      };
      const body = request.method === 'HEAD' ? Buffer.alloc(0) : json;
      deliverResponse({ status: 200, headers, body }, request, response);
    } catch (error) {
      if (!(error instanceof ClientDisconnected)) throw error;
    }
  };
}

/**
 * Guards the request for one part of a composed route. Rejects the part if the value of a parameter has led it to a
 * route that does not cover the part's whole path template, or if its route has no upstream. A composed route has no
 * upstream, so compositions cannot nest.
 */
export function confinePart(): Step {
  return (request, _response, next) => {
    if (!(request instanceof PartRequest)) throw new Error('the request is no part');
    const { route } = request.context;
    if (route?.upstream !== undefined && coversPath(route.config.path, pathOf(request.template))) return next();
    if (route?.config.upstream !== undefined && route.config.respond !== undefined) {
      throw new GrapevineError('UNAVAILABLE', 'The route of this part forwards no requests at present.');
    }
    throw new GrapevineError('BAD_REQUEST', 'The parameters lead to another route than that of this part.');
  };
}
