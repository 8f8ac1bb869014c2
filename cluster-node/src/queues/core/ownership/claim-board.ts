import { type Claim, compareClaims, type Release } from '../records/records.ts';

/** The highest claim for each slot on this node's disk, and the last release. */
export class ClaimBoard {
  readonly #highest = new Map<number, Claim>();
  /** Slots with another claim of the same epoch as the highest. */
  readonly #tied = new Set<number>();
  readonly #released = new Map<number, Release>();

  claimed(claim: Claim): void {
    const highest = this.#highest.get(claim.slot);
    if (claim.epoch === highest?.epoch && compareClaims(claim, highest) !== 0) this.#tied.add(claim.slot);
    if (!isHigher(claim, highest)) return;
    this.#highest.set(claim.slot, claim);
    if (claim.epoch !== highest?.epoch) this.#tied.delete(claim.slot);
  }

  released(release: Release): void {
    const { to } = release;
    if (isHigher(to, this.#released.get(to.slot)?.to)) this.#released.set(to.slot, release);
  }

  get isEmpty(): boolean {
    return this.#highest.size === 0;
  }

  highest(slot: number): Claim | undefined {
    return this.#highest.get(slot);
  }

  isHighest(claim: Claim): boolean {
    const highest = this.#highest.get(claim.slot);
    return highest !== undefined && compareClaims(highest, claim) === 0;
  }

  /** Whether two nodes claimed a slot at the same time, so that their epochs are equal. */
  isTied(slot: number): boolean {
    return this.#tied.has(slot);
  }

  /**
   * Whether a claim has a lower epoch than the highest, and so can be erased. A claim with the same epoch is still
   * needed, because it shows the tie.
   */
  isObsolete({ slot, epoch }: Claim): boolean {
    return epoch < (this.#highest.get(slot)?.epoch ?? 0);
  }

  /** Returns the release in favour of this claim, if there is one. */
  releaseTo(claim: Claim): Release | undefined {
    const release = this.#released.get(claim.slot);
    return release !== undefined && compareClaims(release.to, claim) === 0 ? release : undefined;
  }
}

function isHigher(claim: Claim, than: Claim | undefined): boolean {
  return than === undefined || compareClaims(claim, than) > 0;
}
