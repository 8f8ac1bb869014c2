import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { Counts } from '../collections/counts.ts';
import { keyIn } from '../request/cell.ts';
import type { RequestContext } from '../request/request-context.ts';
import { rateKeyOf } from './address-key.ts';

/** The share of a limit's slots that callers with many open requests must leave free. */
const reserve = 1 / 10;
/** A caller has many open requests if it holds more than this share of the slots. */
const many = 1 / 100;

export const tooManyOpen = new GrapevineError(
  'RATE_LIMITED',
  'This caller has too many open requests; the remaining places are kept for others.',
  { retryAfterSeconds: 1 },
);

/**
 * Keeps one caller from taking all slots of a limit for open requests, for example with requests that wait. This class
 * has no effect until slots become scarce, because a single service may be the only caller.
 */
export class ReservedSlots {
  /** Open requests without streams, by principal, or by address for anonymous callers. */
  readonly #open = new Counts();

  count(context: RequestContext, change: number): void {
    this.#open.add(callerOf(context), change);
  }

  /**
   * Whether the free slots of a limit are reserved for callers other than the caller of this request. With 1,000 slots,
   * a caller that holds more than 10 cannot take the last 100. Limits below 100 are too small to be divided.
   */
  areKeptFrom(context: RequestContext, taken: number, size: number): boolean {
    if (size * many < 1 || size - taken > size * reserve) return false;
    return this.#open.of(callerOf(context)) > size * many;
  }
}

export function callerOf({ identity, cell, address }: RequestContext): string {
  return identity === undefined ? rateKeyOf(address) : keyIn(cell, identity.subject);
}
