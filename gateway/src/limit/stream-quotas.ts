import type { LimitedPrincipals } from '@grapevine/shared/end-users/limited-principals.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { Counts } from '../collections/counts.ts';
import { keyIn } from '../request/cell.ts';
import type { RequestContext } from '../request/request-context.ts';
import { rateKeyOf } from './address-key.ts';

/**
 * The shares of all slots that a principal or an address with many streams must leave free. The share for an address is
 * smaller, so that a principal that has reached its limit leaves slots for other callers at its address.
 */
const reserve = { principal: 1 / 10, address: 1 / 20 };
/** A principal or an address has many streams if it holds more than this share of all slots. */
const many = 1 / 100;

/**
 * Keeps one principal or address from taking all streams of this process. This class has no effect until slots become
 * scarce, because a single service may be the only caller.
 */
export class StreamQuotas {
  /** `gateway.load.maxStreams`. */
  places: number;
  readonly #limited: LimitedPrincipals;
  readonly #byPrincipal = new Counts();
  readonly #byAddress = new Counts();
  #open = 0;

  constructor(places: number, limited: LimitedPrincipals) {
    this.places = places;
    this.#limited = limited;
  }

  get open(): number {
    return this.#open;
  }

  count({ identity, cell, address }: RequestContext, change: 1 | -1): void {
    this.#open += change;
    this.#byAddress.add(rateKeyOf(address), change);
    if (identity !== undefined) this.#byPrincipal.add(keyIn(cell, identity.subject), change);
  }

  /**
   * Returns the error if the caller may have no more streams. `isPriority` exempts the caller from the quota of its
   * address.
   */
  refusal({ identity, cell, address }: RequestContext, isPriority: boolean): GrapevineError | undefined {
    if (identity && this.#exceeds(this.#byPrincipal.of(keyIn(cell, identity.subject)), reserve.principal)) {
      this.#limited.add(identity.subject, 'gateway.load.maxStreams', cell?.name);
      return tooMany('this principal');
    }
    const isRefused = !isPriority && this.#exceeds(this.#byAddress.of(rateKeyOf(address)), reserve.address);
    return isRefused ? tooMany('this address') : undefined;
  }

  #exceeds(held: number, reservedPart: number): boolean {
    const reserved = Math.floor(this.places * reservedPart);
    return reserved > 0 && this.places - this.#open <= reserved && held > this.places * many;
  }
}

function tooMany(whose: string): GrapevineError {
  const message = `Too many streams and WebSockets of ${whose}; the rest of gateway.load.maxStreams is kept for others.`;
  return new GrapevineError('RATE_LIMITED', message, { retryAfterSeconds: 5 });
}
