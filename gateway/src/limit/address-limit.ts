import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { AddressList } from '@grapevine/shared/http/address-list.ts';
import { Counts } from '../collections/counts.ts';
import { addressOf, rateKeyOf } from './address-key.ts';

const nothing = (): void => {};

/**
 * Limits how many connections or requests each address (IPv6: each /64 network) can have open, so that one client
 * cannot use up what is meant for all. Trusted proxies serve many clients and are not limited.
 */
export class AddressLimit {
  readonly #max: number;
  readonly #open = new Counts();
  #trusted: AddressList;

  constructor({ ipAccess, maxConnectionsPerAddress }: GatewayConfig) {
    this.#trusted = new AddressList(ipAccess.trustedProxies);
    this.#max = maxConnectionsPerAddress;
  }

  /** Replaces the trusted proxies. Connections and requests that are already open stay counted as they were. */
  trust({ ipAccess }: GatewayConfig): void {
    this.#trusted = new AddressList(ipAccess.trustedProxies);
  }

  isTrusted(remoteAddress: string | undefined): boolean {
    return this.#trusted.contains(addressOf(remoteAddress));
  }

  /**
   * Counts a connection or request. Returns a function to call when it is closed; undefined if the address already has
   * the maximum.
   */
  open(remoteAddress: string | undefined): (() => void) | undefined {
    if (this.isTrusted(remoteAddress)) return nothing;
    const key = rateKeyOf(addressOf(remoteAddress));
    if (this.#open.of(key) >= this.#max) return undefined;
    this.#open.add(key, 1);
    return () => this.#open.add(key, -1);
  }
}
