import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { isEndUser } from '@grapevine/shared/end-users/end-user.ts';
import type { LimitedPrincipals } from '@grapevine/shared/end-users/limited-principals.ts';
import { Quota } from '@grapevine/shared/end-users/quota.ts';
import { keyIn } from '../../request/cell.ts';
import type { Step } from '../../request/request-context.ts';
import { asksForStream } from './shed-load.ts';

/**
 * Limits the open requests and streams of each end user in this process, so that one cannot take the places that
 * `gateway.load` has for all.
 */
export function endUserQuotas(config: GatewayConfig['rateLimit']['endUsers'], limited: LimitedPrincipals): Step {
  const shareOf = (option: keyof typeof config, what: string) => {
    const limit = `gateway.rateLimit.endUsers.${option}`;
    return { limit, quota: new Quota(`${what} (${limit})`, config[option]) };
  };
  const requests = shareOf('maxInFlight', 'open requests');
  const streams = shareOf('maxStreams', 'WebSockets, event streams and long polls');
  return (request, _response, next) => {
    const { identity, cell, onFinished } = request.context;
    if (identity === undefined || !isEndUser(identity)) return next();
    const { limit, quota } = asksForStream(request) ? streams : requests;
    try {
      onFinished.push(quota.take(keyIn(cell, identity.subject)));
    } catch (error) {
      limited.add(identity.subject, limit, cell?.name);
      throw error;
    }
    next();
  };
}
