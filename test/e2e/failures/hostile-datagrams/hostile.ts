import { encodeMessage } from '@grapevine/cluster-node/network/wire/codec.ts';
import type { KeyRing } from '@grapevine/cluster-node/network/wire/key-ring.ts';
import type { NodeMessage, Nudge } from '@grapevine/cluster-node/network/wire/messages.ts';
import { Sealer } from '@grapevine/cluster-node/network/wire/seal.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import fc from '../../../fixtures/fast-check.ts';
import { messages } from '../../../fuzz/arbitrary-messages.ts';

/** Origins that no node has. */
const strangerOrigin = '5a'.repeat(16);
const repeaterOrigin = '5b'.repeat(16);
/** Longer than any real datagram by default, and far below the limit of UDP. */
const maxRandomBytes = 2_000;

/**
 * Makes datagrams that a node has to drop. Some are sealed with the cluster's own key and then changed, so that only
 * the change makes them invalid.
 */
export class HostileDatagrams {
  readonly #random: SeededRandom;
  readonly #real: readonly Uint8Array[];
  readonly #repeater: Sealer;

  static async create(ring: KeyRing, seed: number): Promise<HostileDatagrams> {
    return new HostileDatagrams(ring, seed, await fc.sample(messages, { seed, numRuns: 300 }));
  }

  private constructor(ring: KeyRing, seed: number, samples: readonly NodeMessage[]) {
    this.#random = new SeededRandom(seed);
    const bootEpoch = Date.now();
    const sealer = new Sealer({ key: ring.sealing, sender: strangerOrigin, bootEpoch });
    this.#real = samples.map((message) => sealer.seal(encodeMessage(message)));
    this.#repeater = new Sealer({ key: ring.sealing, sender: repeaterOrigin, bootEpoch });
  }

  /** A datagram that a node accepts the first time. It is empty, so that it changes nothing and needs no response. */
  harmless(): Uint8Array {
    const nudge: Nudge = { type: 'nudge', heads: [] };
    return this.#repeater.seal(encodeMessage(nudge));
  }

  random(): Uint8Array {
    return this.#random.bytes(this.#random.below(maxRandomBytes));
  }

  truncated(): Uint8Array {
    const real = this.#pick();
    return real.subarray(0, this.#random.below(real.length));
  }

  /** Flips one to four different bits. */
  bitFlipped(): Uint8Array {
    const datagram = this.#pick().slice();
    const first = this.#random.below(datagram.length * 8);
    const bits = new Set(
      Array.from({ length: 1 + this.#random.below(4) }, (_, i) => (first + i * 37) % (datagram.length * 8)),
    );
    for (const bit of bits) datagram[bit >> 3] = (datagram[bit >> 3] ?? 0) ^ (1 << (bit & 7));
    return datagram;
  }

  #pick(): Uint8Array {
    return this.#real[this.#random.below(this.#real.length)] ?? new Uint8Array(0);
  }
}
