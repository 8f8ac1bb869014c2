import { TLSSocket } from 'node:tls';
import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { AddressList } from '@grapevine/shared/http/address-list.ts';
import { AddressRules } from '@grapevine/shared/http/address-rules.ts';
import type { Step } from '../../request/request-context.ts';
import { clientAddress } from '../client-address.ts';

/** Determines the client's address behind trusted proxies, and rejects it if `gateway.ipAccess` says so. */
export function ipAccess(access: GatewayConfig['ipAccess']): Step {
  const rules = new AddressRules(access);
  const trusted = new AddressList(access.trustedProxies);
  return ({ context, headers, socket }, _response, next) => {
    const peer = context.address;
    if (socket instanceof TLSSocket) context.scheme = 'https';
    if (trusted.contains(peer)) {
      context.address = clientAddress(peer, headers['x-forwarded-for']?.toString(), trusted);
      if (headers['x-forwarded-proto']?.toString().toLowerCase() === 'https') context.scheme = 'https';
    }
    rules.require(context.address, socket);
    next();
  };
}
