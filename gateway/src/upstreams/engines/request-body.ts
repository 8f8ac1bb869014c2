import { Readable } from 'node:stream';
import { FrameBoundary, rpcMessages } from '../../http/frame-boundary.ts';
import { announcedBytes, tooLarge } from '../../limit/body-size.ts';
import type { EdgeRequest } from '../../request/request-context.ts';
import { rpcProtocolOf } from '../../rpc/rpc-protocol.ts';
import { ClientDisconnected } from './failures.ts';

/**
 * Longest body that is buffered before it is sent. A slow client then occupies no upstream connection, and the request
 * can be retried. Longer bodies are streamed. With 4,096 requests in flight, the buffers need at most 256 MiB.
 */
const maxBufferedBodyBytes = 64 * 1024;

/** The body of a client's request: none, a complete buffer, or a stream that can be read once. */
export type RequestBody = Buffer | StreamedBody | undefined;

/**
 * Returns the body of a request, after buffering a short body completely. Rejects with `ClientDisconnected` if the
 * client disconnects first, and with `PAYLOAD_TOO_LARGE` if more than `maxBytes` arrive; a stream fails with that
 * error. The messages of a call are streamed unless all have arrived, because the client may wait for a response to the
 * first message.
 */
export function readBody(request: EdgeRequest, maxBytes: number): RequestBody | Promise<RequestBody> {
  const announced = announcedBytes(request);
  if (announced === 0 && !request.hasOpenBody) return undefined;
  if (announced > maxBufferedBodyBytes) return new StreamedBody(request, [], maxBytes);
  const { body, headers } = request;
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    const onData = (chunk: Buffer): void => {
      chunks.push(chunk);
      bytes += chunk.length;
      request.context.recentBodyBytes += chunk.length;
      if (bytes > Math.min(maxBufferedBodyBytes, maxBytes)) stream();
    };
    const stream = (): void => {
      removeListeners();
      const streamed = new StreamedBody(request, chunks, maxBytes);
      if (streamed.errored === null) resolve(streamed);
      else reject(streamed.errored);
    };
    const onEnd = (): void => {
      if (!request.complete) return;
      removeListeners();
      resolve(Buffer.concat(chunks));
    };
    const onClose = (): void => {
      removeListeners();
      reject(new ClientDisconnected('the client went away inside its body'));
    };
    const isCall = rpcProtocolOf(headers) !== undefined;
    const waiting = isCall ? setImmediate(stream) : undefined;
    const removeListeners = (): void => {
      clearImmediate(waiting);
      body.off('data', onData).off('end', onEnd).off('close', onClose);
    };
    body.on('data', onData).on('end', onEnd).on('close', onClose);
  });
}

/** A long body that is streamed. Destroying it does not affect the client's connection. */
export class StreamedBody extends Readable {
  readonly #request: EdgeRequest;
  readonly #maxBytes: number;
  /**
   * Follows the messages on a route for calls. The number of messages is not limited, so the size limit applies to each
   * message.
   */
  readonly #messages: FrameBoundary | undefined;
  #bytes = 0;
  #onProgress: (() => void) | undefined;

  constructor(request: EdgeRequest, chunks: readonly Buffer[], maxBytes: number) {
    super();
    this.#request = request;
    this.#maxBytes = maxBytes;
    // The client chooses the content type, so the content type alone must not lift the limit.
    const isCall = rpcProtocolOf(request.headers) !== undefined && request.context.route?.engine === 'http2';
    this.#messages = isCall ? new FrameBoundary(rpcMessages) : undefined;
    // The body can fail before it has a reader.
    this.on('error', () => {});
    for (const chunk of chunks) this.#onChunk(chunk);
    request.body.on('data', this.#onChunk);
    request.body.once('end', () => {
      // Otherwise what arrived before the failure would look like a complete body.
      if (!this.destroyed && request.complete) this.push(null);
    });
    request.body.once('close', () => {
      if (!request.complete) this.destroy(new ClientDisconnected('the client went away inside its body'));
    });
  }

  /** Whether the body waits for data from the client. If it does not, the upstream is the side that does not read. */
  get waitsForClient(): boolean {
    return !this.#request.complete && !this.#request.body.isPaused();
  }

  /** Whether the whole body is still there for another attempt. */
  get isUnused(): boolean {
    return !this.readableDidRead && !this.readableEnded && !this.destroyed;
  }

  /** Calls `listener` for each chunk from the client. It replaces any earlier listener. */
  onProgress(listener: () => void): void {
    this.#onProgress = listener;
  }

  override _read(): void {
    this.#request.body.resume();
  }

  /** Discards the rest of the client's body. Some clients read the response only after they have sent everything. */
  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    this.#request.body.off('data', this.#onChunk);
    this.#request.body.resume();
    done(error);
  }

  readonly #onChunk = (chunk: Buffer): void => {
    this.#messages?.read(chunk);
    this.#bytes = this.#messages?.longest ?? this.#bytes + chunk.length;
    this.#onProgress?.();
    const { context } = this.#request;
    context.recentBodyBytes += chunk.length;
    context.chargeBytes?.(context, chunk.length)?.catch((refusal: Error) => this.destroy(refusal));
    if (this.#bytes > this.#maxBytes) this.destroy(tooLarge(this.#maxBytes));
    else if (!this.push(chunk)) this.#request.body.pause();
  };
}
