/**
 * A stream of segments, as `GET /v1/segments` returns it, big-endian:
 *
 * ```
 * stream = frame*
 * frame  = length u32 · segment      see segment.ts
 * ```
 */
import { ByteReader, ByteWriter } from '@grapevine/shared/encoding/bytes.ts';
import { DecodeError } from '@grapevine/shared/encoding/decode-error.ts';
import { minSegmentBytes } from '../../log/segment.ts';
import { maxSegmentBytes } from './limits.ts';

const lengthBytes = 4;

/** Encodes each segment as a frame. */
export function encodeFrames(segments: readonly Uint8Array[]): Uint8Array {
  const length = segments.reduce((sum, segment) => sum + lengthBytes + segment.length, 0);
  const writer = new ByteWriter(length, length);
  for (const segment of segments) {
    writer.u32(segment.length);
    writer.bytes(segment);
  }
  return writer.take();
}

function checkedLength(length: number): number {
  if (length >= minSegmentBytes && length <= maxSegmentBytes) return length;
  throw new DecodeError(`Expected a segment of ${minSegmentBytes} to ${maxSegmentBytes} bytes, found ${length}.`);
}

/**
 * Decodes a stream of frames that arrives in arbitrary pieces. Buffers at most one unfinished segment, and allocates
 * its memory only after checking its length.
 */
export class FrameDecoder {
  readonly #length = new Uint8Array(lengthBytes);
  #lengthRead = 0;
  #segment: Uint8Array | undefined;
  #segmentRead = 0;

  /**
   * Adds the next bytes of the stream. Returns the segments that they complete, as copies. Throws `DecodeError` for an
   * invalid length; the rest of the stream is then unusable. Does not check the segments themselves.
   */
  push(bytes: Uint8Array): Uint8Array[] {
    const complete: Uint8Array[] = [];
    let at = 0;
    while (at < bytes.length) {
      at += this.#segment === undefined ? this.#readLength(bytes, at) : this.#readSegment(this.#segment, bytes, at);
      if (this.#segment === undefined || this.#segmentRead < this.#segment.length) continue;
      complete.push(this.#segment);
      this.#segment = undefined;
      this.#lengthRead = 0;
    }
    return complete;
  }

  /** Throws `DecodeError` if the stream ended inside a frame. */
  end(): void {
    if (this.#lengthRead === 0) return;
    const expected = this.#segment?.length ?? 'the length of';
    throw new DecodeError(`Expected ${expected} bytes of a segment, found the end after ${this.#segmentRead}.`);
  }

  #readLength(bytes: Uint8Array, at: number): number {
    const part = bytes.subarray(at, at + lengthBytes - this.#lengthRead);
    this.#length.set(part, this.#lengthRead);
    this.#lengthRead += part.length;
    if (this.#lengthRead === lengthBytes) {
      this.#segment = new Uint8Array(checkedLength(new ByteReader(this.#length).u32()));
      this.#segmentRead = 0;
    }
    return part.length;
  }

  #readSegment(segment: Uint8Array, bytes: Uint8Array, at: number): number {
    const part = bytes.subarray(at, at + segment.length - this.#segmentRead);
    segment.set(part, this.#segmentRead);
    this.#segmentRead += part.length;
    return part.length;
  }
}
