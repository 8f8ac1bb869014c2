import type { Socket } from 'node:net';
import { GrapevineError } from '../errors/grapevine-error.ts';
import { AddressList } from './address-list.ts';

/** Rejects addresses that are denied, or not on the allow list if there is one. The deny list has priority. */
export class AddressRules {
  readonly #allow: AddressList;
  readonly #deny: AddressList;

  constructor({ allow, deny }: { readonly allow: readonly string[]; readonly deny: readonly string[] }) {
    this.#allow = new AddressList(allow);
    this.#deny = new AddressList(deny);
  }

  /** Throws `ADDRESS_REFUSED`. */
  require(address: string, socket: Socket): void {
    // After a reset, the system still delivers the request, but no longer says who has sent it. Such a request is
    // refused if there is a deny list.
    const isDenied = !this.#deny.isEmpty && (socket.remoteAddress === undefined || this.#deny.contains(address));
    if (isDenied || (!this.#allow.isEmpty && !this.#allow.contains(address))) {
      throw new GrapevineError('ADDRESS_REFUSED', 'Requests from this address are not allowed.');
    }
  }
}
