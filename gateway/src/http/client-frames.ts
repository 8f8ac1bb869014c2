import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { FrameBoundary, webSocketFrames } from './frame-boundary.ts';

/** RFC 6455 section 5.2. */
export const opcodes = { continuation: 0, text: 1, binary: 2, close: 8, ping: 9, pong: 10 } as const;
/** The longest payload whose length fits into the second byte, and the limit for control frames. */
export const maxShortPayload = 125;

const finalBit = 0x80;
const maskBit = 0x80;
const maskBytes = 4;

/** A whole message, or a control frame. */
export interface ClientMessage {
  readonly opcode: number;
  readonly payload: Buffer;
}

/**
 * Decodes the first few frames of a WebSocket client, one message at a time. `ws` cannot do that: it never releases a
 * connection together with the bytes that follow a message.
 */
export class ClientFrames {
  /** The bytes after the last message that `next` has returned. */
  rest: Buffer = Buffer.alloc(0);
  readonly #fragments: Buffer[] = [];

  add(chunk: Buffer): void {
    this.rest = Buffer.concat([this.rest, chunk]);
  }

  /** Returns undefined until a message is complete. Throws `BAD_REQUEST` for an invalid frame. */
  next(): ClientMessage | undefined {
    for (let frame = this.#nextFrame(); frame !== undefined; frame = this.#nextFrame()) {
      const { opcode, payload, isFinal } = frame;
      if (opcode >= opcodes.close && opcode <= opcodes.pong && isFinal && payload.length <= maxShortPayload) {
        return frame;
      }
      const isFirst = opcode === opcodes.text || opcode === opcodes.binary;
      if (this.#fragments.length === 0 ? !isFirst : opcode !== opcodes.continuation) throw invalidFrame();
      this.#fragments.push(payload);
      if (isFinal) return { opcode: opcodes.text, payload: Buffer.concat(this.#fragments.splice(0)) };
    }
    return undefined;
  }

  #nextFrame(): (ClientMessage & { readonly isFinal: boolean }) | undefined {
    const [first, second = 0] = this.rest;
    if (first === undefined) return undefined;
    const boundary = new FrameBoundary(webSocketFrames);
    const end = boundary.read(this.rest.subarray(0, 1)) + boundary.read(this.rest.subarray(1), true);
    if (!boundary.reached) return undefined;
    if ((second & maskBit) === 0) throw invalidFrame();
    const start = end - boundary.longest;
    const mask = this.rest.subarray(start - maskBytes, start);
    const payload = Buffer.from(this.rest.subarray(start, end).map((byte, at) => byte ^ (mask[at % maskBytes] ?? 0)));
    this.rest = this.rest.subarray(end);
    // No extension was agreed on, so a reserved bit makes the opcode invalid.
    return { opcode: first & ~finalBit, payload, isFinal: (first & finalBit) !== 0 };
  }
}

/** Returns a server's frame with a payload of at most `maxShortPayload` bytes. */
export function serverFrame(opcode: number, payload: Uint8Array): Buffer {
  return Buffer.concat([Uint8Array.of(finalBit | opcode, payload.length), payload]);
}

/** Returns a client's frame with a short text. Its mask of zeros changes nothing. */
export function clientFrame(text: string): Buffer {
  const payload = Buffer.from(text);
  const head = Uint8Array.of(finalBit | opcodes.text, maskBit | payload.length);
  return Buffer.concat([head, Buffer.alloc(maskBytes), payload]);
}

function invalidFrame(): GrapevineError {
  return new GrapevineError('BAD_REQUEST', 'Found an invalid WebSocket frame.');
}
