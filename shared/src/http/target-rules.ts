import { isIP } from 'node:net';
import { AddressList } from './address-list.ts';
import { forbiddenTarget } from './forbidden-target.ts';

/**
 * Addresses that are not public (IANA's registries of special-purpose addresses), and IPv6 addresses that contain an
 * IPv4 address.
 */
const notPublic = new AddressList([
  '0.0.0.0/8',
  '10.0.0.0/8',
  '100.64.0.0/10',
  '127.0.0.0/8',
  '172.16.0.0/12',
  '192.0.0.0/24',
  '192.0.2.0/24',
  '192.168.0.0/16',
  '198.18.0.0/15',
  '198.51.100.0/24',
  '203.0.113.0/24',
  '224.0.0.0/3',
  '::/96',
  '64:ff9b::/96',
  '64:ff9b:1::/48',
  '100::/64',
  '2001::/23',
  '2001:db8::/32',
  '2002::/16',
  'fc00::/7',
  'fec0::/10',
  'ff00::/8',
]);

/**
 * Decides which addresses the endpoints of webhooks may have. Whoever chooses the URL of an endpoint could otherwise
 * reach services that only this machine can reach (SSRF).
 */
export class TargetRules {
  readonly #allowed: AddressList;

  /** `allowed`: addresses and networks that are allowed although they are not public. */
  constructor(allowed: readonly string[]) {
    this.#allowed = new AddressList(allowed);
  }

  /**
   * Returns why webhooks may not be sent to `host`, an address or a name as in a URL; undefined if webhooks may be sent
   * there. The addresses of a name need a check as well.
   */
  reasonAgainst(host: string): string | undefined {
    const address = host.replace(/^\[|\]$/g, '');
    if (this.#allowed.contains(address)) return undefined;
    const isPrivate = isIP(address.split('%', 1)[0] ?? '') !== 0 && notPublic.contains(address);
    return (
      forbiddenTarget(host) ??
      (isPrivate ? `${host} is not a public address, and not in webhooks.allowedAddresses` : undefined)
    );
  }
}
