/** Returns the length of the payload after `header`, or undefined while the header is incomplete. */
type FrameFormat = (header: readonly number[]) => number | undefined;

/** A byte of flags, and four with the length. gRPC, gRPC-Web and Connect use the same format. */
export const rpcMessages: FrameFormat = (header) => (header.length < 5 ? undefined : bigEndian(header, 1, 5));

/**
 * The second byte has the length or announces an extended length, and says whether a masking key follows (RFC 6455
 * section 5.2).
 */
export const webSocketFrames: FrameFormat = (header) => {
  const [, second = 0] = header;
  const length = second & 0x7f;
  const lengthBytes = length === 127 ? 8 : length === 126 ? 2 : 0;
  const maskBytes = (second & 0x80) === 0 ? 0 : 4;
  if (header.length < 2 + lengthBytes + maskBytes) return undefined;
  return lengthBytes === 0 ? length : bigEndian(header, 2, 2 + lengthBytes);
};

/**
 * Follows the lengths of the frames in a stream to find their ends. The gateway's own frame may only be sent between
 * two frames; inside a frame, it would become part of the payload. Payloads are neither decoded nor stored.
 */
export class FrameBoundary {
  /** Length of the longest payload so far, as announced by its header. */
  longest = 0;
  readonly #format: FrameFormat;
  #header: number[] = [];
  #payloadLeft = 0;

  constructor(format: FrameFormat) {
    this.#format = format;
  }

  /** Whether the bytes so far end with a complete frame. */
  get reached(): boolean {
    return this.#header.length === 0 && this.#payloadLeft === 0;
  }

  /** Reads `chunk`, with `stopAtFirst` only up to the first boundary. Returns the number of bytes read. */
  read(chunk: Uint8Array, stopAtFirst = false): number {
    let at = 0;
    while (at < chunk.length && !(stopAtFirst && this.reached)) {
      const skipped = Math.min(this.#payloadLeft, chunk.length - at);
      this.#payloadLeft -= skipped;
      at += skipped;
      if (skipped === 0) this.#readHeader(chunk[at++] ?? 0);
    }
    return at;
  }

  #readHeader(byte: number): void {
    this.#header.push(byte);
    const length = this.#format(this.#header);
    if (length === undefined) return;
    this.#header = [];
    this.#payloadLeft = length;
    this.longest = Math.max(this.longest, length);
  }
}

function bigEndian(bytes: readonly number[], start: number, end: number): number {
  return bytes.slice(start, end).reduce((value, byte) => value * 256 + byte, 0);
}
