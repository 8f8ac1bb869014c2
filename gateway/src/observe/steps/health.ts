import { pathOf } from '@grapevine/shared/http/target-path.ts';
import type { Step } from '../../request/request-context.ts';
import type { Readiness } from '../readiness.ts';

/**
 * Tells load balancers at `path` whether to send requests here: 200 or 503. This step requires no token and precedes
 * the access log, address lists and limits, because balancers ask every few seconds. Only operators see the reason.
 * Returns undefined without a path.
 */
export function health(path: string | undefined, readiness: () => Readiness): Step | undefined {
  if (path === undefined) return undefined;
  return ({ method, url }, response, next) => {
    if ((method !== 'GET' && method !== 'HEAD') || pathOf(url) !== path) return next();
    const { status } = readiness();
    response.writeHead(status === 'ready' ? 200 : 503, {
      'content-type': 'application/json',
      'cache-control': 'no-store',
    });
    response.end(`${JSON.stringify({ status })}\n`);
  };
}
