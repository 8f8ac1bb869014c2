import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { Counts } from '../collections/counts.ts';
import { rateKeyOf } from './address-key.ts';

/**
 * The most WebSockets of one address that may wait to send their credentials. A socket waits for about one round trip,
 * so this is enough for an office whose pages all reconnect at once.
 */
const maxPerAddress = 256;

/** Limits the WebSockets of each address (IPv6: each /64 network) that have not sent their credentials yet. */
export class WaitingSockets {
  readonly #byAddress = new Counts();

  /** Counts a socket until the result is disposed. Throws `RATE_LIMITED`. */
  enter(address: string): Disposable {
    const key = rateKeyOf(address);
    if (this.#byAddress.of(key) >= maxPerAddress) {
      const message = `${maxPerAddress} WebSockets of this address have not sent connection_init yet.`;
      throw new GrapevineError('RATE_LIMITED', message, { retryAfterSeconds: 1 });
    }
    this.#byAddress.add(key, 1);
    return { [Symbol.dispose]: () => this.#byAddress.add(key, -1) };
  }
}
