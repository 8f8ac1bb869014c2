import type { Claim } from '../records/records.ts';

/**
 * Claims under which workers may have messages of an ordered group that no record names. Data of release 0.2.0 has such
 * claims: that release delivered messages without writing the leases down. Nodes of later releases write an `accounted`
 * record with each of their own claims, and one such record for each earlier claim of the slot once its leases have
 * ended.
 */
export class UnaccountedClaims {
  readonly #claims = new Map<string, Claim>();
  /** Claims that were accounted for before they arrived. */
  readonly #early = new Set<string>();

  claimed(claim: Claim): void {
    if (!this.#early.delete(nameOf(claim))) this.#claims.set(nameOf(claim), claim);
  }

  accounted(claim: Claim): void {
    if (!this.#claims.delete(nameOf(claim))) this.#early.add(nameOf(claim));
  }

  /** Returns the unaccounted claims for the same slot with a lower epoch. */
  before({ slot, epoch }: Claim): Claim[] {
    return [...this.#claims.values()].filter((claim) => claim.slot === slot && claim.epoch < epoch);
  }
}

function nameOf({ slot, epoch, origin, boot }: Claim): string {
  return `${slot}.${epoch}.${origin}.${boot}`;
}
