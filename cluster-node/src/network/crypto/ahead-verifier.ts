import type { HeadVerifier, SignedHead } from '@grapevine/shared/log/head.ts';
import { nodeHeadVerifier, verifyOnOtherThread } from './ed25519.ts';

/** Signatures verified at the same time. They use two of libuv's four threads, so that disk access does not wait. */
const lanes = 2;

export interface EarlyVerifier extends HeadVerifier {
  /**
   * Verifies `heads` in advance, so that `verify` returns at once for valid heads. `verify` still rejects invalid
   * heads.
   */
  verifyAhead(heads: readonly SignedHead[]): Promise<void>;
}

/**
 * Verifies signatures on other threads before they are needed. A log of single messages has one signature each, which
 * takes 140 µs. On the node's own thread, that would delay everything else.
 */
export class AheadVerifier implements EarlyVerifier {
  /**
   * Heads that were verified. Compares objects instead of their content, so a result cannot be applied to another head.
   */
  readonly #sound = new WeakSet<SignedHead>();

  verify(head: SignedHead): boolean {
    return this.#sound.has(head) || nodeHeadVerifier.verify(head);
  }

  async verifyAhead(heads: readonly SignedHead[]): Promise<void> {
    const waiting = heads.values();
    const verifyNext = async (): Promise<void> => {
      for (const head of waiting) if (await verifyOnOtherThread(head)) this.#sound.add(head);
    };
    await Promise.all(Array.from({ length: lanes }, verifyNext));
  }
}
