import { isIP } from 'node:net';
import type { AddressList } from '@grapevine/shared/http/address-list.ts';
import { addressOf } from './address-key.ts';

/**
 * Longest chain of proxies: more than is ever used, and a limit on the work for a header that is full of trusted
 * addresses.
 */
const maxHops = 16;
/** `1.2.3.4:567` and `[2001:db8::1]:567`, a notation that some proxies use. */
const withPort = /^(?:\[([0-9A-Fa-f:.]+)\](?::\d{1,5})?|([0-9.]+):\d{1,5})$/;

/**
 * Returns the client's address. If the peer is a trusted proxy, this is the last address in `X-Forwarded-For`; if that
 * is a trusted proxy too, the address before that, and so on. Everything to the left of the first untrusted address can
 * be forged. If a trusted proxy sends an invalid address, the proxy's address is returned.
 */
export function clientAddress(peer: string, forwardedFor: string | undefined, trusted: AddressList): string {
  if (forwardedFor === undefined) return peer;
  let client = peer;
  let rest = forwardedFor;
  for (let hop = 0; hop < maxHops && rest !== '' && trusted.contains(client); hop++) {
    const comma = rest.lastIndexOf(',');
    const claimed = parsedAddress(rest.slice(comma + 1).trim());
    if (claimed === undefined) return client;
    client = claimed;
    rest = comma === -1 ? '' : rest.slice(0, comma);
  }
  return client;
}

function parsedAddress(text: string): string | undefined {
  const [, v6, v4] = withPort.exec(text) ?? [];
  const address = v6 ?? v4 ?? text;
  return isIP(address) === 0 ? undefined : addressOf(address);
}
