import type { Logger } from 'pino';
import { decodeReceived, type Segment } from '../../log/segment.ts';
import type { EarlyVerifier } from '../../network/crypto/ahead-verifier.ts';
import type { MemberDigest } from '../../network/wire/messages.ts';
import type { ReplicaEffect, ReplicaEvent } from '../../replication/core/events.ts';

/**
 * Bytes in one chunk: some 700 small messages, which take the node about 10 ms. Up to two chunks are in memory: one
 * that waits for the replica and one that is arriving.
 */
const chunkBytes = 256 * 1024;

export type CatchUpEffect = Extract<ReplicaEffect, { type: 'catch-up' }>;

/** Streams a peer's segments of some origins, in order for each origin. Throws if the stream fails. */
export type SegmentSource = (
  peer: MemberDigest,
  request: Pick<CatchUpEffect, 'origins' | 'since'>,
  signal: AbortSignal,
) => AsyncIterable<readonly Uint8Array[]>;

export interface CatchUpStreamPorts {
  readonly source: SegmentSource;
  readonly verifier: EarlyVerifier;
  readonly logger: Logger;
  readonly step: (event: ReplicaEvent) => void;
}

/**
 * Runs one catch-up: reads a peer's segments and passes them to the replica in chunks, one after each call of `next`.
 * While the replica commits a chunk, the next chunk arrives and its signatures are verified. After that, the peer has
 * to wait.
 */
export class CatchUpStream {
  readonly #effect: CatchUpEffect;
  readonly #ports: CatchUpStreamPorts;
  readonly #abort = new AbortController();
  #requested = Promise.withResolvers<void>();

  constructor(effect: CatchUpEffect, ports: CatchUpStreamPorts) {
    this.#effect = effect;
    this.#ports = ports;
    this.next();
    void this.#run();
  }

  /** Requests the next chunk for the replica. */
  next(): void {
    this.#requested.resolve();
  }

  /** Closes the connection. The replica receives no more events of this stream. */
  end(): void {
    this.#abort.abort();
    this.#requested.resolve();
  }

  async #run(): Promise<void> {
    const { peer, stream } = this.#effect;
    const { logger } = this.#ports;
    try {
      await this.#read();
      this.#emit({ type: 'stream-ended', stream, isComplete: true });
    } catch (error) {
      if (this.#abort.signal.aborted) return;
      logger.warn({ peer: peer.name, err: error }, 'a catch-up was interrupted');
      this.#emit({ type: 'stream-ended', stream, isComplete: false });
    }
  }

  async #read(): Promise<void> {
    const { source } = this.#ports;
    let chunk: Segment[] = [];
    let bytes = 0;
    for await (const segments of source(this.#effect.peer, this.#effect, this.#abort.signal)) {
      for (const segment of segments) {
        chunk.push(decodeReceived(segment));
        bytes += segment.length;
      }
      if (bytes < chunkBytes) continue;
      await this.#deliver(chunk);
      chunk = [];
      bytes = 0;
    }
    if (chunk.length > 0) await this.#deliver(chunk);
  }

  async #deliver(segments: readonly Segment[]): Promise<void> {
    await this.#ports.verifier.verifyAhead(segments.map(({ head }) => head));
    await this.#requested.promise;
    this.#requested = Promise.withResolvers();
    this.#emit({ type: 'streamed', stream: this.#effect.stream, segments });
  }

  #emit(event: ReplicaEvent): void {
    if (!this.#abort.signal.aborted) this.#ports.step(event);
  }
}
