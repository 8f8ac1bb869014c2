import type { Duplex } from 'node:stream';
import { FrameBoundary, webSocketFrames } from '../../http/frame-boundary.ts';
import { lingeringClose } from '../../http/linger.ts';

/** A complete close frame with status 1001, "going away" (RFC 6455 sections 5.5.1 and 7.4.1). */
const goingAwayMessage = Uint8Array.of(0x88, 2, 0x03, 0xe9);

/** Forwards data between two connections in both directions until one of them ends, as fast as each side reads. */
export class Tunnel {
  readonly #client: Duplex;
  readonly #upstream: Duplex;
  readonly #toClient = new FrameBoundary(webSocketFrames);
  #isClosing = false;

  constructor(client: Duplex, upstream: Duplex) {
    this.#client = client;
    this.#upstream = upstream;
    client.pipe(upstream, { end: false });
    upstream.on('data', (chunk: Buffer) => this.#forward(chunk));
    client.on('drain', () => upstream.resume());
    // The end of the upstream's connection is noticed only if that connection is read, even though the client takes no
    // more data.
    client.once('close', () => upstream.resume());
    endTogether(client, upstream);
    endTogether(upstream, client);
    client.resume();
    upstream.resume();
  }

  /** Tells the client that the server is going away, as soon as the current frame has ended. */
  close(): void {
    this.#isClosing = true;
    // A client could otherwise go on sending after a revocation, by not reading the rest of a frame.
    this.#client.unpipe(this.#upstream).resume();
    if (this.#toClient.reached) this.#sendClose();
  }

  #forward(chunk: Buffer): void {
    const length = this.#toClient.read(chunk, this.#isClosing);
    if (!this.#client.writable) return;
    if (!this.#client.write(length === chunk.length ? chunk : chunk.subarray(0, length))) this.#upstream.pause();
    if (this.#isClosing && this.#toClient.reached) this.#sendClose();
  }

  #sendClose(): void {
    this.#upstream.resume();
    lingeringClose(this.#client, goingAwayMessage);
  }
}

/**
 * A WebSocket is never half open: `other` ends with `side`. After a clean end, `other` may still read the last
 * messages.
 */
function endTogether(side: Duplex, other: Duplex): void {
  const onEnd = (): void => lingeringClose(other.unpipe(side), undefined, true);
  // A client may have gone during the handshake.
  if (side.readableEnded) onEnd();
  else side.once('end', onEnd);
  // The error needs no handling, because the event `close` follows.
  side.on('error', () => {});
  side.once('close', () => side.readableEnded || other.destroy());
}
