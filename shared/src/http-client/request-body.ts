import type { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { oneWriteBytes } from '../http/one-write.ts';
import type { RequestHead } from './request-head.ts';

/** Writes a request whose body is complete. */
export function writeWhole(socket: Socket, { text, bodyBytes }: RequestHead, body: string | Buffer = ''): void {
  // Only ASCII takes one byte for each character.
  if (typeof body === 'string' && body.length === bodyBytes) socket.write(text + body, 'latin1');
  else if (typeof body !== 'string' && body.length <= oneWriteBytes) {
    socket.write(text + body.toString('latin1'), 'latin1');
  } else {
    socket.cork();
    socket.write(text, 'latin1');
    socket.write(body);
    socket.uncork();
  }
}

/** Writes a request whose body is a stream of bytes, as fast as the server reads it. */
export class Upload {
  /** Whether the whole body was passed to the socket. */
  isComplete = false;
  readonly #socket: Socket;
  readonly #body: Readable;
  readonly #onError: (error: Error) => void;
  /** Bytes of the stated length that are still missing; undefined if the body is sent in chunks. */
  #left: number | undefined;

  /** `onError` is called if the stream fails or does not have the stated length. */
  constructor(socket: Socket, head: RequestHead, body: Readable, onError: (error: Error) => void) {
    this.#socket = socket;
    this.#body = body;
    this.#onError = onError;
    this.#left = head.bodyBytes;
    this.#gatherWrites();
    socket.write(head.text, 'latin1');
    socket.on('drain', this.#onDrain);
    body.on('data', this.#onData).on('end', this.#onEnd).on('error', onError).on('close', this.#onClose);
  }

  stop(): void {
    this.#socket.off('drain', this.#onDrain);
    this.#body.off('data', this.#onData).off('end', this.#onEnd).off('close', this.#onClose);
  }

  /** What is ready at the same time takes one system call. */
  #gatherWrites(): void {
    if (this.#socket.writableCorked > 0) return;
    this.#socket.cork();
    queueMicrotask(() => this.#socket.uncork());
  }

  readonly #onData = (chunk: Buffer): void => {
    if (chunk.length === 0) return;
    if (this.#left !== undefined) this.#left -= chunk.length;
    // The server would read the rest as another request.
    if (this.#left !== undefined && this.#left < 0) this.#onError(wrongLength());
    else if (!this.#write(chunk)) this.#body.pause();
  };

  #write(chunk: Buffer): boolean {
    this.#gatherWrites();
    if (this.#left !== undefined) return this.#socket.write(chunk);
    this.#socket.write(`${chunk.length.toString(16)}\r\n`, 'latin1');
    this.#socket.write(chunk);
    return this.#socket.write('\r\n', 'latin1');
  }

  readonly #onDrain = (): void => void this.#body.resume();

  readonly #onEnd = (): void => {
    if (this.#left === undefined) this.#socket.write('0\r\n\r\n', 'latin1');
    this.isComplete = (this.#left ?? 0) === 0;
    if (!this.isComplete) this.#onError(wrongLength());
  };

  readonly #onClose = (): void => {
    if (!this.isComplete) this.#onError(bodyFailure(this.#body));
  };
}

/** Returns why a stream was destroyed. */
export function bodyFailure(body: Readable): Error {
  return body.errored ?? new Error('the body of the request was destroyed before its end');
}

function wrongLength(): Error {
  return new RangeError('The body of the request does not have the stated length.');
}
