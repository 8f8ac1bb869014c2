/** The content codings of the gateway and the BFFs (RFC 9110 sections 8.4 and 12.5.3). */
import type { IncomingMessage } from 'node:http';
import type { Transform } from 'node:stream';
import { promisify } from 'node:util';
import zlib from 'node:zlib';
import Negotiator from 'negotiator';

/** Smallest response to compress, in bytes; shorter responses fit into one packet anyway. */
export const minCompressedBytes = 1_024;
/**
 * Up to this size, compressing holds up other requests for about a millisecond, and passing a text to another thread
 * would cost as much again. Longer texts must not block.
 */
const maxBlockingBytes = 64 * 1024;
/** For gzip and Brotli. The next levels make a page about a tenth smaller, and take two to three times as long. */
const textOptions = { level: 2, params: { [zlib.constants.BROTLI_PARAM_QUALITY]: 1 } };
/** A stream sends each chunk at once, because the next chunk may take long. */
const zlibStream = { flush: zlib.constants.Z_SYNC_FLUSH };
/** With this quality and window, a stream takes about as much time and memory with Brotli as with gzip. */
const brotliStream = {
  flush: zlib.constants.BROTLI_OPERATION_FLUSH,
  params: { [zlib.constants.BROTLI_PARAM_QUALITY]: 4, [zlib.constants.BROTLI_PARAM_LGWIN]: 17 },
};

/** Text, and the binary formats of web pages that have no compression of their own. */
const compressibleTypes = [
  /^(text|x-shader)\//i,
  /[/+.-](json|jsonl|ndjson|json-seq|xml|dtd|yaml|toml|urlencoded|rfc822|rtf)$/i,
  /[/+.-]((java|ecma|post)script|sh|php|dart|proxy-autoconfig)$/i,
  /[/+.-](wasm|ttf|otf|opentype|fontobject|icon|bmp|gltf-binary)$/i,
];

/** The best encoding comes first. */
export const encodings = ['br', 'gzip', 'deflate'] as const;
export type Encoding = (typeof encodings)[number];

const compressors = {
  br: {
    atOnce: zlib.brotliCompressSync,
    inThread: promisify(zlib.brotliCompress),
    stream: () => zlib.createBrotliCompress(brotliStream),
  },
  gzip: { atOnce: zlib.gzipSync, inThread: promisify(zlib.gzip), stream: () => zlib.createGzip(zlibStream) },
  deflate: {
    atOnce: zlib.deflateSync,
    inThread: promisify(zlib.deflate),
    stream: () => zlib.createDeflate(zlibStream),
  },
};

/**
 * Returns the encoding that the client prefers, or the best of several that it likes equally; undefined if the client
 * wants no compression.
 */
export function encodingFor(request: Pick<IncomingMessage, 'headers'>): Encoding | undefined {
  // The published types do not have the options.
  const negotiator: { encoding(available: string[], options: object): string | undefined } = new Negotiator(request);
  const preferred = negotiator.encoding([...encodings, 'identity'], { preferred: encodings });
  return encodings.find((one) => one === preferred);
}

/** Whether a body with this `Content-Type` gains from compression. Unknown bytes are often compressed already. */
export function isCompressible(contentType: string | readonly string[] | undefined): boolean {
  // An upstream may send the header twice.
  const [type = ''] = String(contentType).split(';', 1);
  return compressibleTypes.some((pattern) => pattern.test(type.trim()));
}

export function createCompressor(encoding: Encoding): Transform {
  return compressors[encoding].stream();
}

export function compress(text: string, encoding: Encoding): Promise<Buffer<ArrayBuffer>> {
  return compressBytes(Buffer.from(text), encoding, textOptions);
}

/** Like `compress`, but the stream is only flushed, so that more blocks can be appended. */
export function compressUnfinished(bytes: Buffer, encoding: Encoding): Promise<Buffer<ArrayBuffer>> {
  const { flush } = encoding === 'br' ? brotliStream : zlibStream;
  return compressBytes(bytes, encoding, { ...textOptions, finishFlush: flush });
}

async function compressBytes(bytes: Buffer, encoding: Encoding, options: object): Promise<Buffer<ArrayBuffer>> {
  const { atOnce, inThread } = compressors[encoding];
  return bytes.length <= maxBlockingBytes ? atOnce(bytes, options) : inThread(bytes, options);
}
