/**
 * Follows the lengths of WebSocket frames to find their ends (RFC 6455 section 5.2). The gateway's own frame may only
 * be sent between two frames; inside one it would become part of the payload. Frames are not unmasked, checked or
 * stored.
 */
export class FrameBoundary {
  /** Bytes of the current header that were read. */
  #headerBytes = 0;
  /** Bytes of the extended length and of the masking key, as the second byte of the header announces them. */
  #lengthBytes = 0;
  #maskBytes = 0;
  /** Incomplete until the header has ended. */
  #payloadLeft = 0;

  /** Whether the bytes so far end with a complete frame. */
  get reached(): boolean {
    return this.#headerBytes === 0 && this.#payloadLeft === 0;
  }

  /** Reads `chunk`, with `stopAtFirst` only up to the first boundary. Returns the number of bytes read. */
  read(chunk: Uint8Array, stopAtFirst: boolean): number {
    let at = 0;
    while (at < chunk.length && !(stopAtFirst && this.reached)) {
      if (this.#headerBytes === 0 && this.#payloadLeft > 0) {
        const skipped = Math.min(this.#payloadLeft, chunk.length - at);
        this.#payloadLeft -= skipped;
        at += skipped;
      } else {
        this.#readHeader(chunk[at++] ?? 0);
      }
    }
    return at;
  }

  #readHeader(byte: number): void {
    const position = this.#headerBytes++;
    if (position === 0) return;
    if (position === 1) {
      const lengthCode = byte & 0x7f;
      this.#lengthBytes = lengthCode === 127 ? 8 : lengthCode === 126 ? 2 : 0;
      this.#maskBytes = (byte & 0x80) === 0 ? 0 : 4;
      if (this.#lengthBytes === 0) this.#payloadLeft = lengthCode;
    } else if (position < 2 + this.#lengthBytes) {
      this.#payloadLeft = this.#payloadLeft * 256 + byte;
    }
    if (this.#headerBytes === 2 + this.#lengthBytes + this.#maskBytes) this.#headerBytes = 0;
  }
}
