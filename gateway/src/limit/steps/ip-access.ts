import { TLSSocket } from 'node:tls';
import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { AddressList } from '@grapevine/shared/http/address-list.ts';
import type { Step } from '../../request/request-context.ts';
import { clientAddress } from '../client-address.ts';

/**
 * Determines the client's address behind trusted proxies, and rejects addresses that are denied, or not on the allow
 * list if there is one. The deny list has priority.
 */
export function ipAccess(access: GatewayConfig['ipAccess']): Step {
  const allow = new AddressList(access.allow);
  const deny = new AddressList(access.deny);
  const trusted = new AddressList(access.trustedProxies);
  return ({ context, headers, socket }, _response, next) => {
    const peer = context.address;
    if (socket instanceof TLSSocket) context.scheme = 'https';
    if (trusted.contains(peer)) {
      context.address = clientAddress(peer, headers['x-forwarded-for']?.toString(), trusted);
      if (headers['x-forwarded-proto']?.toString().toLowerCase() === 'https') context.scheme = 'https';
    }
    // After a reset, the system still delivers the request, but no longer says who has sent it.
    const isDenied = !deny.isEmpty && (socket.remoteAddress === undefined || deny.contains(context.address));
    if (isDenied || (!allow.isEmpty && !allow.contains(context.address))) {
      throw new GrapevineError('ADDRESS_REFUSED', 'Requests from this address are not allowed.');
    }
    next();
  };
}
