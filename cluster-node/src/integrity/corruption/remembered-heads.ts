import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import { type HeadVerifier, headBytes, type SignedHead } from '@grapevine/shared/log/head.ts';
import { sha256 } from '../../network/crypto/node-tree-hash.ts';

/** Length of a head's fingerprint in bytes. At this length, a collision is impractical to find. */
const fingerprintBytes = 16;
/**
 * The default number of remembered fingerprints, which take 4 MiB. If the logs have many more segments than that, most
 * signatures are verified again in each pass of the scrub.
 */
const defaultSlots = 2 ** 18;

/**
 * Remembers the fingerprints of heads with a valid signature, so that the scrub need not verify the same bytes in every
 * pass. A fingerprint covers the head, its key and its signature: after corruption of any of them, the head is verified
 * again.
 */
export class RememberedHeads implements HeadVerifier {
  readonly #verifier: HeadVerifier;
  /** Each fingerprint has one slot, where it replaces the previous fingerprint. */
  readonly #slots: Uint8Array;

  constructor(verifier: HeadVerifier, slots = defaultSlots) {
    this.#verifier = verifier;
    this.#slots = new Uint8Array(slots * fingerprintBytes);
  }

  /** Adds a head that this node has signed or verified. */
  add(head: SignedHead): void {
    const { slot, fingerprint } = this.#find(head);
    slot.set(fingerprint);
  }

  verify(head: SignedHead): boolean {
    if (this.#has(head)) return true;
    if (!this.#verifier.verify(head)) return false;
    this.add(head);
    return true;
  }

  #has(head: SignedHead): boolean {
    try {
      const { slot, fingerprint } = this.#find(head);
      return equalBytes(slot, fingerprint);
    } catch {
      // A malformed head cannot be encoded.
      return false;
    }
  }

  #find(head: SignedHead): { readonly slot: Uint8Array; readonly fingerprint: Uint8Array } {
    const hash = Buffer.from(sha256(Buffer.concat([headBytes(head), head.publicKey, head.signature])));
    const at = (hash.readUint32BE(fingerprintBytes) * fingerprintBytes) % this.#slots.length;
    return { slot: this.#slots.subarray(at, at + fingerprintBytes), fingerprint: hash.subarray(0, fingerprintBytes) };
  }
}
