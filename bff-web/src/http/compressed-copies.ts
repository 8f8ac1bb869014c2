import type { ServerResponse } from 'node:http';

interface Copy {
  readonly encoding: string;
  readonly body: Buffer<ArrayBuffer>;
}

/** Approximate memory of a copy in addition to its body and key. */
const overheadBytes = 200;

/** The compressed forms of one cached response, by `Accept-Encoding`. Compressing costs more than the rest of a hit. */
export class CompressedCopies {
  readonly #copies = new Map<string, Copy>();
  #freeBytes: number;

  constructor(maxBytes: number) {
    this.#freeBytes = maxBytes;
  }

  get(accepted: string): Copy | undefined {
    return this.#copies.get(accepted);
  }

  /** Keeps what middleware that is installed after this call writes to `response`, if that is compressed and fits. */
  record(accepted: string, response: ServerResponse): void {
    const chunks: Buffer[] = [];
    const { write } = response;
    response.write = (chunk: Buffer) => {
      chunks.push(chunk);
      return Reflect.apply(write, response, [chunk]);
    };
    response.once('finish', () => {
      const encoding = response.getHeader('content-encoding');
      if (typeof encoding !== 'string' || !response.writableEnded || this.#copies.has(accepted)) return;
      // A copy of its own, because a short buffer would keep Node's whole pool in memory.
      const body = Buffer.from(new Uint8Array(Buffer.concat(chunks)).buffer);
      const bytes = body.length + accepted.length + overheadBytes;
      if (bytes > this.#freeBytes) return;
      this.#freeBytes -= bytes;
      this.#copies.set(accepted, { encoding, body });
    });
  }
}
