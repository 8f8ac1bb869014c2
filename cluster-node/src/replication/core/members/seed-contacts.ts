import type { Address, MemberDigest } from '../../../network/wire/messages.ts';

/** Which seeds have led to a member. A seed can be a DNS name, while the member there reports its IP address. */
export class SeedContacts {
  /** The last request to each seed that has not responded. */
  readonly #asked = new Map<string, number>();
  /** For each seed that has responded, the origin of the node at its address. */
  readonly #responders = new Map<string, string>();
  /** Seeds at which this node has received its own request. */
  readonly #own = new Set<string>();

  /**
   * Returns the id of the request that `seed` has not responded to. A repetition keeps the id, so late responses count.
   */
  unanswered(seed: Address): number | undefined {
    return this.#asked.get(keyOf(seed));
  }

  asked(seed: Address, requestId: number): void {
    this.#asked.set(keyOf(seed), requestId);
  }

  responded(origin: string, requestId: number): void {
    for (const [seed, asked] of this.#asked) {
      if (asked !== requestId) continue;
      this.#asked.delete(seed);
      this.#responders.set(seed, origin);
    }
  }

  /** Records that this node has received its own request. */
  returned(requestId: number): void {
    for (const [seed, asked] of this.#asked) if (asked === requestId) this.#own.add(seed);
  }

  isOwn(seed: Address): boolean {
    return this.#own.has(keyOf(seed));
  }

  /** Returns the seeds that lead to none of `members`, neither by their address nor by an earlier response. */
  unmet(seeds: readonly Address[], members: readonly MemberDigest[]): Address[] {
    const addresses = new Set(members.map(({ udp }) => keyOf(udp)));
    const origins = new Set(members.map(({ origin }) => origin));
    return seeds.filter((seed) => {
      const key = keyOf(seed);
      return !addresses.has(key) && !origins.has(this.#responders.get(key) ?? '');
    });
  }

  /** Forgets all seeds except `seeds`. */
  keep(seeds: readonly Address[]): void {
    const keys = new Set(seeds.map(keyOf));
    for (const known of [this.#asked, this.#responders, this.#own]) {
      for (const key of known.keys()) if (!keys.has(key)) known.delete(key);
    }
  }
}

function keyOf({ host, port }: Address): string {
  return `${host}:${port}`;
}
