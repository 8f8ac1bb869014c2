/** Creates hostile datagrams and checks how the receiving code handles them. The same seed gives the same sequence. */
import assert from 'node:assert/strict';
import { checkSegmentContent, decodeSegment } from '@grapevine/cluster-node/log/segment.ts';
import { CleartextSealer } from '@grapevine/cluster-node/network/wire/cleartext.ts';
import { attestedMsIn, decodeMessage, encodeMessage } from '@grapevine/cluster-node/network/wire/codec.ts';
import { Reassembly } from '@grapevine/cluster-node/network/wire/fragments.ts';
import { keyRingOf } from '@grapevine/cluster-node/network/wire/key-ring.fixture.ts';
import type { NodeMessage } from '@grapevine/cluster-node/network/wire/messages.ts';
import { Opener, Sealer } from '@grapevine/cluster-node/network/wire/seal.ts';
import { DecodeError } from '@grapevine/shared/encoding/decode-error.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import fc from '../fixtures/fast-check.ts';
import { messages } from './arbitrary-messages.ts';
import { Mutator } from './mutator.ts';

export const attackerOrigin = '0a'.repeat(16);
export const receiverOrigin = '0b'.repeat(16);
export const ring = keyRingOf([new Uint8Array(32).fill(7)]);
const bootEpoch = 1_700_000_000_000;
const reassemblyBytes = 4 * 1024 * 1024;

export interface Case {
  readonly datagram: Uint8Array;
  /**
   * Whether the sender has the cluster's key and sealed the datagram correctly. Then only its content can be invalid.
   */
  readonly authentic: boolean;
}

/** Counts of all datagrams so far: rejections by reason, messages by type. */
export type Outcomes = Record<string, number>;

export class DatagramFuzzer {
  readonly outcomes: Outcomes = {};
  readonly #random: SeededRandom;
  readonly #mutator: Mutator;
  readonly #plaintexts: readonly Uint8Array[];
  readonly #sealer = new Sealer({ key: ring.sealing, sender: attackerOrigin, bootEpoch });
  readonly #plain = new CleartextSealer(attackerOrigin);
  readonly #opener = new Opener(ring, receiverOrigin);
  readonly #reassembly = new Reassembly(reassemblyBytes);

  static async create(seed: number): Promise<DatagramFuzzer> {
    return new DatagramFuzzer(seed, await fc.sample(messages, { seed, numRuns: 200 }));
  }

  private constructor(seed: number, samples: readonly NodeMessage[]) {
    this.#random = new SeededRandom(seed);
    this.#mutator = new Mutator(this.#random);
    this.#plaintexts = samples.map((message) => encodeMessage(message));
  }

  /** Returns the next datagram: random bytes, a corrupted or repeated real one, or correctly sealed random bytes. */
  next(): Case {
    const real = this.#sealer.seal(this.#pick());
    switch (this.#random.below(8)) {
      case 0:
        return { datagram: this.#random.bytes(this.#random.below(1_500)), authentic: false };
      case 1:
        return { datagram: real.subarray(0, this.#random.below(real.length)), authentic: false };
      case 2:
        return { datagram: this.#mutator.flipBits(real), authentic: false };
      case 3:
        return { datagram: this.#mutator.overwrite(real, 33), authentic: false };
      case 4:
        return { datagram: this.#plain.seal(this.#pick()), authentic: false };
      default:
        return { datagram: this.#sealer.seal(this.#mutator.mutate(this.#pick(), this.#pick())), authentic: true };
    }
  }

  /** Passes a datagram to the opener and all decoders after it. Throws an `AssertionError` for any wrong result. */
  check({ datagram, authentic }: Case): void {
    const opened = this.#opener.open(datagram);
    if (typeof opened === 'string') {
      assert.ok(!authentic, `an authentic datagram was rejected: ${opened}`);
      this.#count(opened);
      return;
    }
    assert.ok(authentic, 'a datagram without a valid seal was opened');
    assert.equal(this.#opener.open(datagram), 'replayed');
    const message = decodedOr(() => decodeMessage(opened.plaintext));
    this.#count(message?.type ?? 'undecodable');
    if (message === undefined) return;
    assert.deepEqual(
      encodeMessage(message, opened.plaintext[0], attestedMsIn(opened.plaintext)),
      opened.plaintext,
      'two encodings of one message',
    );
    this.#follow(message);
  }

  /** Receives the pieces of a response. */
  #follow(message: NodeMessage): void {
    if (message.type !== 'pull-response') return;
    for (const piece of message.pieces) {
      const bytes = piece.kind === 'segment' ? piece.bytes : this.#reassembly.add(piece);
      assert.ok(this.#reassembly.heldBytes <= reassemblyBytes);
      const segment = bytes === undefined ? undefined : decodedOr(() => decodeSegment(bytes));
      if (segment === undefined) continue;
      this.#count(checkSegmentContent(segment) === undefined ? 'segments refused' : 'segments decoded');
    }
  }

  #pick(): Uint8Array {
    return this.#plaintexts[this.#random.below(this.#plaintexts.length)] ?? new Uint8Array(0);
  }

  #count(outcome: string): void {
    this.outcomes[outcome] = (this.outcomes[outcome] ?? 0) + 1;
  }
}

/** Returns the result of `decode`; undefined when it throws the one error that decoders may throw. */
function decodedOr<Value>(decode: () => Value): Value | undefined {
  try {
    return decode();
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}
