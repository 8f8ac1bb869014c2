import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { isEndUser } from '@grapevine/shared/end-users/end-user.ts';
import type { LimitedPrincipals } from '@grapevine/shared/end-users/limited-principals.ts';
import { Quota } from '@grapevine/shared/end-users/quota.ts';
import { keyIn } from '../../request/cell.ts';
import type { Step } from '../../request/request-context.ts';
import { asksForStream } from './shed-load.ts';

type Options = GatewayConfig['rateLimit']['endUsers'];

/**
 * Limits the open requests and streams of each end user in this process, so that one user cannot take the slots that
 * `gateway.load` has for all. `configure` applies new limits, to open requests and to later requests.
 */
export function endUserQuotas(
  config: Options,
  limited: LimitedPrincipals,
): { readonly step: Step; configure(next: Options): void } {
  const shareOf = (option: keyof Options, what: string) => {
    const limit = `gateway.rateLimit.endUsers.${option}`;
    return { option, limit, quota: new Quota(`${what} (${limit})`, config[option]) };
  };
  const requests = shareOf('maxInFlight', 'open requests');
  const streams = shareOf('maxStreams', 'WebSockets, event streams and long polls');
  const step: Step = (request, _response, next) => {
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
  const configure = (next: Options): void => {
    for (const { option, quota } of [requests, streams]) quota.perPrincipal = next[option];
  };
  return { step, configure };
}
